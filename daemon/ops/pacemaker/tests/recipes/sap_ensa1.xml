<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="13" num_updates="0" admin_epoch="0">
  <configuration>
    <crm_config/>
    <nodes>
      <node id="1" uname="n1"/>
      <node id="2" uname="n2"/>
    </nodes>
    <resources>
      <group id="ascs">
        <primitive id="ascs-ip" class="ocf" type="IPaddr2" provider="heartbeat">
          <instance_attributes id="ascs-ip-instance_attributes">
            <nvpair id="ascs-ip-instance_attributes-cidr_netmask" name="cidr_netmask" value="24"/>
            <nvpair id="ascs-ip-instance_attributes-ip" name="ip" value="192.0.2.96"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="10s" timeout="20s" id="ascs-ip-monitor-interval-10s"/>
            <op name="start" interval="0s" timeout="20s" id="ascs-ip-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="20s" id="ascs-ip-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="ascs-fs" class="ocf" type="Filesystem" provider="heartbeat">
          <instance_attributes id="ascs-fs-instance_attributes">
            <nvpair id="ascs-fs-instance_attributes-device" name="device" value="/dev/sdb"/>
            <nvpair id="ascs-fs-instance_attributes-directory" name="directory" value="/usr/sap/HA1/ascs"/>
            <nvpair id="ascs-fs-instance_attributes-fstype" name="fstype" value="xfs"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="20s" timeout="40s" id="ascs-fs-monitor-interval-20s"/>
            <op name="start" interval="0s" timeout="60s" id="ascs-fs-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="60s" id="ascs-fs-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="ascs-sap" class="ocf" type="SAPInstance" provider="heartbeat">
          <instance_attributes id="ascs-sap-instance_attributes">
            <nvpair id="ascs-sap-instance_attributes-InstanceName" name="InstanceName" value="HA1_ASCS00_a"/>
          </instance_attributes>
          <meta_attributes id="ascs-sap-meta_attributes">
            <nvpair id="ascs-sap-meta_attributes-failure-timeout" name="failure-timeout" value="60"/>
            <nvpair id="ascs-sap-meta_attributes-migration-threshold" name="migration-threshold" value="1"/>
            <nvpair id="ascs-sap-meta_attributes-priority" name="priority" value="10"/>
            <nvpair id="ascs-sap-meta_attributes-resource-stickiness" name="resource-stickiness" value="5000"/>
          </meta_attributes>
          <operations>
            <op name="demote" interval="0s" timeout="320s" id="ascs-sap-demote-interval-0s"/>
            <op name="methods" interval="0s" timeout="5s" id="ascs-sap-methods-interval-0s"/>
            <op name="monitor" interval="11" timeout="60" on-fail="restart" id="ascs-sap-monitor-interval-11"/>
            <op name="promote" interval="0s" timeout="320s" id="ascs-sap-promote-interval-0s"/>
            <op name="reload" interval="0s" timeout="320s" id="ascs-sap-reload-interval-0s"/>
            <op name="start" interval="0s" timeout="180s" id="ascs-sap-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="240s" id="ascs-sap-stop-interval-0s"/>
          </operations>
        </primitive>
      </group>
      <group id="ers">
        <primitive id="ers-ip" class="ocf" type="IPaddr2" provider="heartbeat">
          <instance_attributes id="ers-ip-instance_attributes">
            <nvpair id="ers-ip-instance_attributes-cidr_netmask" name="cidr_netmask" value="24"/>
            <nvpair id="ers-ip-instance_attributes-ip" name="ip" value="192.0.2.97"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="10s" timeout="20s" id="ers-ip-monitor-interval-10s"/>
            <op name="start" interval="0s" timeout="20s" id="ers-ip-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="20s" id="ers-ip-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="ers-fs" class="ocf" type="Filesystem" provider="heartbeat">
          <instance_attributes id="ers-fs-instance_attributes">
            <nvpair id="ers-fs-instance_attributes-device" name="device" value="/dev/sdc"/>
            <nvpair id="ers-fs-instance_attributes-directory" name="directory" value="/usr/sap/HA1/ers"/>
            <nvpair id="ers-fs-instance_attributes-fstype" name="fstype" value="xfs"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="20s" timeout="40s" id="ers-fs-monitor-interval-20s"/>
            <op name="start" interval="0s" timeout="60s" id="ers-fs-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="60s" id="ers-fs-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="ers-sap" class="ocf" type="SAPInstance" provider="heartbeat">
          <instance_attributes id="ers-sap-instance_attributes">
            <nvpair id="ers-sap-instance_attributes-IS_ERS" name="IS_ERS" value="true"/>
            <nvpair id="ers-sap-instance_attributes-InstanceName" name="InstanceName" value="HA1_ERS10_e"/>
          </instance_attributes>
          <meta_attributes id="ers-sap-meta_attributes">
            <nvpair id="ers-sap-meta_attributes-priority" name="priority" value="1000"/>
          </meta_attributes>
          <operations>
            <op name="demote" interval="0s" timeout="320s" id="ers-sap-demote-interval-0s"/>
            <op name="methods" interval="0s" timeout="5s" id="ers-sap-methods-interval-0s"/>
            <op name="monitor" interval="11" timeout="60" on-fail="restart" id="ers-sap-monitor-interval-11"/>
            <op name="promote" interval="0s" timeout="320s" id="ers-sap-promote-interval-0s"/>
            <op name="reload" interval="0s" timeout="320s" id="ers-sap-reload-interval-0s"/>
            <op name="start" interval="0s" timeout="180s" id="ers-sap-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="240s" id="ers-sap-stop-interval-0s"/>
          </operations>
        </primitive>
      </group>
      <primitive id="sbd" class="stonith" type="fence_sbd">
        <instance_attributes id="sbd-instance_attributes">
          <nvpair id="sbd-instance_attributes-devices" name="devices" value="/dev/sdz"/>
          <nvpair id="sbd-instance_attributes-pcmk_delay_max" name="pcmk_delay_max" value="30"/>
        </instance_attributes>
        <operations>
          <op name="monitor" interval="60s" id="sbd-monitor-interval-60s"/>
        </operations>
      </primitive>
    </resources>
    <constraints>
      <rsc_location id="location-ascs-sap" rsc="ascs-sap">
        <rule id="location-ascs-sap-rule" score="2000">
          <expression id="location-ascs-sap-rule-expr" operation="eq" attribute="runs_ers_HA1" value="1"/>
        </rule>
      </rsc_location>
      <rsc_colocation rsc="ers" with-rsc="ascs" score="-5000" id="colocation-ers-ascs--5000"/>
      <rsc_order first="ascs-sap" then="ers-sap" kind="Optional" first-action="start" then-action="stop" symmetrical="false" id="order-ascs-sap-ers-sap-Optional"/>
    </constraints>
    <rsc_defaults>
      <meta_attributes id="rsc_defaults-meta_attributes">
        <nvpair id="rsc_defaults-meta_attributes-resource-stickiness" name="resource-stickiness" value="1"/>
        <nvpair id="rsc_defaults-meta_attributes-migration-threshold" name="migration-threshold" value="3"/>
      </meta_attributes>
    </rsc_defaults>
    <op_defaults>
      <meta_attributes id="op_defaults-meta_attributes">
        <nvpair id="op_defaults-meta_attributes-timeout" name="timeout" value="600"/>
        <nvpair id="op_defaults-meta_attributes-record-pending" name="record-pending" value="true"/>
      </meta_attributes>
    </op_defaults>
  </configuration>
  <status/>
</cib>
