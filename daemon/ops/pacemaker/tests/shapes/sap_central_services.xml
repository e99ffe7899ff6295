<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="10" num_updates="0" admin_epoch="0">
  <configuration>
    <crm_config/>
    <nodes>
      <node id="1" uname="n1"/>
      <node id="2" uname="n2"/>
      <node id="3" uname="n3"/>
    </nodes>
    <resources>
      <group id="ascs">
        <primitive id="ascs-address" class="ocf" type="IPaddr2" provider="heartbeat">
          <instance_attributes id="ascs-address-instance_attributes">
            <nvpair id="ascs-address-instance_attributes-cidr_netmask" name="cidr_netmask" value="24"/>
            <nvpair id="ascs-address-instance_attributes-ip" name="ip" value="192.0.2.90"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="10s" timeout="20s" id="ascs-address-monitor-interval-10s"/>
            <op name="start" interval="0s" timeout="20s" id="ascs-address-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="20s" id="ascs-address-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="ascs-files" class="ocf" type="Filesystem" provider="heartbeat">
          <instance_attributes id="ascs-files-instance_attributes">
            <nvpair id="ascs-files-instance_attributes-device" name="device" value="/dev/sdb"/>
            <nvpair id="ascs-files-instance_attributes-directory" name="directory" value="/usr/sap/HA1/ASCS00"/>
            <nvpair id="ascs-files-instance_attributes-fstype" name="fstype" value="xfs"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="20s" timeout="40s" id="ascs-files-monitor-interval-20s"/>
            <op name="start" interval="0s" timeout="60s" id="ascs-files-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="60s" id="ascs-files-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="ascs-instance" class="ocf" type="SAPInstance" provider="heartbeat">
          <instance_attributes id="ascs-instance-instance_attributes">
            <nvpair id="ascs-instance-instance_attributes-InstanceName" name="InstanceName" value="HA1_ASCS00_ascs"/>
          </instance_attributes>
          <meta_attributes id="ascs-instance-meta_attributes">
            <nvpair id="ascs-instance-meta_attributes-resource-stickiness" name="resource-stickiness" value="5000"/>
          </meta_attributes>
          <operations>
            <op name="demote" interval="0s" timeout="320s" id="ascs-instance-demote-interval-0s"/>
            <op name="methods" interval="0s" timeout="5s" id="ascs-instance-methods-interval-0s"/>
            <op name="monitor" interval="120s" timeout="60s" id="ascs-instance-monitor-interval-120s"/>
            <op name="monitor" interval="121s" timeout="60s" role="Unpromoted" id="ascs-instance-monitor-interval-121s"/>
            <op name="monitor" interval="119s" timeout="60s" role="Promoted" id="ascs-instance-monitor-interval-119s"/>
            <op name="promote" interval="0s" timeout="320s" id="ascs-instance-promote-interval-0s"/>
            <op name="reload" interval="0s" timeout="320s" id="ascs-instance-reload-interval-0s"/>
            <op name="start" interval="0s" timeout="180s" id="ascs-instance-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="240s" id="ascs-instance-stop-interval-0s"/>
          </operations>
        </primitive>
      </group>
      <group id="ers">
        <primitive id="ers-address" class="ocf" type="IPaddr2" provider="heartbeat">
          <instance_attributes id="ers-address-instance_attributes">
            <nvpair id="ers-address-instance_attributes-cidr_netmask" name="cidr_netmask" value="24"/>
            <nvpair id="ers-address-instance_attributes-ip" name="ip" value="192.0.2.91"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="10s" timeout="20s" id="ers-address-monitor-interval-10s"/>
            <op name="start" interval="0s" timeout="20s" id="ers-address-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="20s" id="ers-address-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="ers-files" class="ocf" type="Filesystem" provider="heartbeat">
          <instance_attributes id="ers-files-instance_attributes">
            <nvpair id="ers-files-instance_attributes-device" name="device" value="/dev/sdc"/>
            <nvpair id="ers-files-instance_attributes-directory" name="directory" value="/usr/sap/HA1/ERS10"/>
            <nvpair id="ers-files-instance_attributes-fstype" name="fstype" value="xfs"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="20s" timeout="40s" id="ers-files-monitor-interval-20s"/>
            <op name="start" interval="0s" timeout="60s" id="ers-files-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="60s" id="ers-files-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="ers-instance" class="ocf" type="SAPInstance" provider="heartbeat">
          <instance_attributes id="ers-instance-instance_attributes">
            <nvpair id="ers-instance-instance_attributes-IS_ERS" name="IS_ERS" value="true"/>
            <nvpair id="ers-instance-instance_attributes-InstanceName" name="InstanceName" value="HA1_ERS10_ers"/>
          </instance_attributes>
          <operations>
            <op name="demote" interval="0s" timeout="320s" id="ers-instance-demote-interval-0s"/>
            <op name="methods" interval="0s" timeout="5s" id="ers-instance-methods-interval-0s"/>
            <op name="monitor" interval="120s" timeout="60s" id="ers-instance-monitor-interval-120s"/>
            <op name="monitor" interval="121s" timeout="60s" role="Unpromoted" id="ers-instance-monitor-interval-121s"/>
            <op name="monitor" interval="119s" timeout="60s" role="Promoted" id="ers-instance-monitor-interval-119s"/>
            <op name="promote" interval="0s" timeout="320s" id="ers-instance-promote-interval-0s"/>
            <op name="reload" interval="0s" timeout="320s" id="ers-instance-reload-interval-0s"/>
            <op name="start" interval="0s" timeout="180s" id="ers-instance-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="240s" id="ers-instance-stop-interval-0s"/>
          </operations>
        </primitive>
      </group>
      <primitive id="sbd" class="stonith" type="fence_sbd">
        <instance_attributes id="sbd-instance_attributes">
          <nvpair id="sbd-instance_attributes-devices" name="devices" value="/dev/sdd"/>
        </instance_attributes>
        <operations>
          <op name="monitor" interval="60s" id="sbd-monitor-interval-60s"/>
        </operations>
      </primitive>
    </resources>
    <constraints>
      <rsc_colocation rsc="ers" with-rsc="ascs" score="-5000" id="colocation-ers-ascs--5000"/>
      <rsc_order first="ascs-instance" then="ers-instance" kind="Optional" first-action="start" then-action="stop" symmetrical="false" id="order-ascs-instance-ers-instance-Optional"/>
    </constraints>
  </configuration>
  <status/>
</cib>
