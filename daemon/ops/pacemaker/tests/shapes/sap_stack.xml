<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="7" num_updates="0" admin_epoch="0">
  <configuration>
    <crm_config/>
    <nodes>
      <node id="1" uname="n1"/>
      <node id="2" uname="n2"/>
      <node id="3" uname="n3"/>
    </nodes>
    <resources>
      <group id="sap">
        <primitive id="array" class="ocf" type="Raid1" provider="heartbeat">
          <instance_attributes id="array-instance_attributes">
            <nvpair id="array-instance_attributes-raidconf" name="raidconf" value="/etc/cluster-mdadm.conf"/>
            <nvpair id="array-instance_attributes-raiddev" name="raiddev" value="/dev/md0"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="10s" timeout="20s" id="array-monitor-interval-10s"/>
            <op name="start" interval="0s" timeout="20s" id="array-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="20s" id="array-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="volumes" class="ocf" type="LVM" provider="heartbeat">
          <instance_attributes id="volumes-instance_attributes">
            <nvpair id="volumes-instance_attributes-volgrpname" name="volgrpname" value="sap"/>
          </instance_attributes>
          <operations>
            <op name="methods" interval="0s" timeout="5s" id="volumes-methods-interval-0s"/>
            <op name="monitor" interval="10s" timeout="30s" id="volumes-monitor-interval-10s"/>
            <op name="start" interval="0s" timeout="30s" id="volumes-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="30s" id="volumes-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="address" class="ocf" type="IPaddr2" provider="heartbeat">
          <instance_attributes id="address-instance_attributes">
            <nvpair id="address-instance_attributes-cidr_netmask" name="cidr_netmask" value="24"/>
            <nvpair id="address-instance_attributes-ip" name="ip" value="192.0.2.89"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="10s" timeout="20s" id="address-monitor-interval-10s"/>
            <op name="start" interval="0s" timeout="20s" id="address-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="20s" id="address-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="files" class="ocf" type="Filesystem" provider="heartbeat">
          <instance_attributes id="files-instance_attributes">
            <nvpair id="files-instance_attributes-device" name="device" value="/dev/sap/data"/>
            <nvpair id="files-instance_attributes-directory" name="directory" value="/usr/sap"/>
            <nvpair id="files-instance_attributes-fstype" name="fstype" value="xfs"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="20s" timeout="40s" id="files-monitor-interval-20s"/>
            <op name="start" interval="0s" timeout="60s" id="files-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="60s" id="files-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="database" class="ocf" type="SAPDatabase" provider="heartbeat">
          <instance_attributes id="database-instance_attributes">
            <nvpair id="database-instance_attributes-DBTYPE" name="DBTYPE" value="ADA"/>
            <nvpair id="database-instance_attributes-SID" name="SID" value="HA1"/>
          </instance_attributes>
          <operations>
            <op name="methods" interval="0s" timeout="5s" id="database-methods-interval-0s"/>
            <op name="monitor" interval="120s" timeout="60s" id="database-monitor-interval-120s"/>
            <op name="start" interval="0s" timeout="1800s" id="database-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="1800s" id="database-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="instance" class="ocf" type="SAPInstance" provider="heartbeat">
          <instance_attributes id="instance-instance_attributes">
            <nvpair id="instance-instance_attributes-InstanceName" name="InstanceName" value="HA1_DVEBMGS00_sap"/>
          </instance_attributes>
          <operations>
            <op name="demote" interval="0s" timeout="320s" id="instance-demote-interval-0s"/>
            <op name="methods" interval="0s" timeout="5s" id="instance-methods-interval-0s"/>
            <op name="monitor" interval="120s" timeout="60s" id="instance-monitor-interval-120s"/>
            <op name="monitor" interval="121s" timeout="60s" role="Unpromoted" id="instance-monitor-interval-121s"/>
            <op name="monitor" interval="119s" timeout="60s" role="Promoted" id="instance-monitor-interval-119s"/>
            <op name="promote" interval="0s" timeout="320s" id="instance-promote-interval-0s"/>
            <op name="reload" interval="0s" timeout="320s" id="instance-reload-interval-0s"/>
            <op name="start" interval="0s" timeout="180s" id="instance-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="240s" id="instance-stop-interval-0s"/>
          </operations>
        </primitive>
      </group>
    </resources>
    <constraints/>
  </configuration>
  <status/>
</cib>
