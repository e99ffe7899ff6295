<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="7" num_updates="0" admin_epoch="0">
  <configuration>
    <crm_config/>
    <nodes>
      <node id="1" uname="n1"/>
      <node id="2" uname="n2"/>
    </nodes>
    <resources>
      <group id="sap">
        <primitive id="md" class="ocf" type="Raid1" provider="heartbeat">
          <instance_attributes id="md-instance_attributes">
            <nvpair id="md-instance_attributes-raidconf" name="raidconf" value="/etc/cluster-mdadm.conf"/>
            <nvpair id="md-instance_attributes-raiddev" name="raiddev" value="/dev/md0"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="10s" timeout="20s" id="md-monitor-interval-10s"/>
            <op name="start" interval="0s" timeout="20s" id="md-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="20s" id="md-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="vg" class="ocf" type="LVM" provider="heartbeat">
          <instance_attributes id="vg-instance_attributes">
            <nvpair id="vg-instance_attributes-volgrpname" name="volgrpname" value="sap"/>
          </instance_attributes>
          <operations>
            <op name="methods" interval="0s" timeout="5s" id="vg-methods-interval-0s"/>
            <op name="monitor" interval="10s" timeout="30s" id="vg-monitor-interval-10s"/>
            <op name="start" interval="0s" timeout="30s" id="vg-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="30s" id="vg-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="ip" class="ocf" type="IPaddr2" provider="heartbeat">
          <instance_attributes id="ip-instance_attributes">
            <nvpair id="ip-instance_attributes-cidr_netmask" name="cidr_netmask" value="24"/>
            <nvpair id="ip-instance_attributes-ip" name="ip" value="192.0.2.94"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="10s" timeout="20s" id="ip-monitor-interval-10s"/>
            <op name="start" interval="0s" timeout="20s" id="ip-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="20s" id="ip-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="fs" class="ocf" type="Filesystem" provider="heartbeat">
          <instance_attributes id="fs-instance_attributes">
            <nvpair id="fs-instance_attributes-device" name="device" value="/dev/sap/data"/>
            <nvpair id="fs-instance_attributes-directory" name="directory" value="/usr/sap"/>
            <nvpair id="fs-instance_attributes-fstype" name="fstype" value="xfs"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="20s" timeout="40s" id="fs-monitor-interval-20s"/>
            <op name="start" interval="0s" timeout="60s" id="fs-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="60s" id="fs-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="db" class="ocf" type="SAPDatabase" provider="heartbeat">
          <instance_attributes id="db-instance_attributes">
            <nvpair id="db-instance_attributes-DBTYPE" name="DBTYPE" value="ADA"/>
            <nvpair id="db-instance_attributes-SID" name="SID" value="HA1"/>
          </instance_attributes>
          <operations>
            <op name="methods" interval="0s" timeout="5s" id="db-methods-interval-0s"/>
            <op name="monitor" interval="120s" timeout="60s" id="db-monitor-interval-120s"/>
            <op name="start" interval="0s" timeout="1800s" id="db-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="1800s" id="db-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="ci" class="ocf" type="SAPInstance" provider="heartbeat">
          <instance_attributes id="ci-instance_attributes">
            <nvpair id="ci-instance_attributes-InstanceName" name="InstanceName" value="HA1_DVEBMGS00_sap"/>
          </instance_attributes>
          <operations>
            <op name="demote" interval="0s" timeout="320s" id="ci-demote-interval-0s"/>
            <op name="methods" interval="0s" timeout="5s" id="ci-methods-interval-0s"/>
            <op name="monitor" interval="120s" timeout="60s" id="ci-monitor-interval-120s"/>
            <op name="monitor" interval="121s" timeout="60s" role="Unpromoted" id="ci-monitor-interval-121s"/>
            <op name="monitor" interval="119s" timeout="60s" role="Promoted" id="ci-monitor-interval-119s"/>
            <op name="promote" interval="0s" timeout="320s" id="ci-promote-interval-0s"/>
            <op name="reload" interval="0s" timeout="320s" id="ci-reload-interval-0s"/>
            <op name="start" interval="0s" timeout="180s" id="ci-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="240s" id="ci-stop-interval-0s"/>
          </operations>
        </primitive>
      </group>
    </resources>
    <constraints/>
  </configuration>
  <status/>
</cib>
