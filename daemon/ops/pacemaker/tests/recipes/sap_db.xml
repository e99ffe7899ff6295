<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="4" num_updates="0" admin_epoch="0">
  <configuration>
    <crm_config/>
    <nodes>
      <node id="1" uname="n1"/>
      <node id="2" uname="n2"/>
    </nodes>
    <resources>
      <group id="db">
        <primitive id="ip" class="ocf" type="IPaddr2" provider="heartbeat">
          <instance_attributes id="ip-instance_attributes">
            <nvpair id="ip-instance_attributes-cidr_netmask" name="cidr_netmask" value="24"/>
            <nvpair id="ip-instance_attributes-ip" name="ip" value="192.0.2.93"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="10s" timeout="20s" id="ip-monitor-interval-10s"/>
            <op name="start" interval="0s" timeout="20s" id="ip-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="20s" id="ip-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="fs" class="ocf" type="Filesystem" provider="heartbeat">
          <instance_attributes id="fs-instance_attributes">
            <nvpair id="fs-instance_attributes-device" name="device" value="/dev/sdb"/>
            <nvpair id="fs-instance_attributes-directory" name="directory" value="/sapdb"/>
            <nvpair id="fs-instance_attributes-fstype" name="fstype" value="xfs"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="20s" timeout="40s" id="fs-monitor-interval-20s"/>
            <op name="start" interval="0s" timeout="60s" id="fs-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="60s" id="fs-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="server" class="ocf" type="SAPDatabase" provider="heartbeat">
          <instance_attributes id="server-instance_attributes">
            <nvpair id="server-instance_attributes-DBTYPE" name="DBTYPE" value="ADA"/>
            <nvpair id="server-instance_attributes-SID" name="SID" value="HA1"/>
          </instance_attributes>
          <operations>
            <op name="methods" interval="0s" timeout="5s" id="server-methods-interval-0s"/>
            <op name="monitor" interval="120" timeout="60" start-delay="180" id="server-monitor-interval-120"/>
            <op name="start" timeout="1800" interval="0s" id="server-start-interval-0s"/>
            <op name="stop" timeout="1800" interval="0s" id="server-stop-interval-0s"/>
          </operations>
        </primitive>
      </group>
    </resources>
    <constraints/>
  </configuration>
  <status/>
</cib>
