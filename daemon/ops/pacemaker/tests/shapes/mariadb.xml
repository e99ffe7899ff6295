<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="5" num_updates="0" admin_epoch="0">
  <configuration>
    <crm_config/>
    <nodes>
      <node id="1" uname="n1"/>
      <node id="2" uname="n2"/>
      <node id="3" uname="n3"/>
    </nodes>
    <resources>
      <group id="maria">
        <primitive id="files" class="ocf" type="Filesystem" provider="heartbeat">
          <instance_attributes id="files-instance_attributes">
            <nvpair id="files-instance_attributes-device" name="device" value="/dev/mapper/mpatha"/>
            <nvpair id="files-instance_attributes-directory" name="directory" value="/var/lib/mysql"/>
            <nvpair id="files-instance_attributes-fstype" name="fstype" value="ext4"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="20s" timeout="40s" id="files-monitor-interval-20s"/>
            <op name="start" interval="0s" timeout="60s" id="files-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="60s" id="files-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="address" class="ocf" type="IPaddr2" provider="heartbeat">
          <instance_attributes id="address-instance_attributes">
            <nvpair id="address-instance_attributes-cidr_netmask" name="cidr_netmask" value="24"/>
            <nvpair id="address-instance_attributes-ip" name="ip" value="192.0.2.83"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="10s" timeout="20s" id="address-monitor-interval-10s"/>
            <op name="start" interval="0s" timeout="20s" id="address-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="20s" id="address-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="server" class="ocf" type="mysql" provider="heartbeat">
          <instance_attributes id="server-instance_attributes">
            <nvpair id="server-instance_attributes-datadir" name="datadir" value="/var/lib/mysql"/>
            <nvpair id="server-instance_attributes-test_passwd" name="test_passwd" value="SECRET-mysql"/>
          </instance_attributes>
          <meta_attributes id="server-meta_attributes">
            <nvpair id="server-meta_attributes-migration-threshold" name="migration-threshold" value="2"/>
          </meta_attributes>
          <operations>
            <op name="demote" interval="0s" timeout="120s" id="server-demote-interval-0s"/>
            <op name="monitor" interval="20s" timeout="30s" id="server-monitor-interval-20s"/>
            <op name="monitor" interval="10s" timeout="30s" role="Promoted" id="server-monitor-interval-10s"/>
            <op name="monitor" interval="30s" timeout="30s" role="Unpromoted" id="server-monitor-interval-30s"/>
            <op name="notify" interval="0s" timeout="90s" id="server-notify-interval-0s"/>
            <op name="promote" interval="0s" timeout="120s" id="server-promote-interval-0s"/>
            <op name="start" timeout="5min" interval="0s" id="server-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="120s" id="server-stop-interval-0s"/>
          </operations>
        </primitive>
      </group>
    </resources>
    <constraints>
      <rsc_location id="location-maria-n3--INFINITY" rsc="maria" node="n3" score="-INFINITY"/>
    </constraints>
  </configuration>
  <status/>
</cib>
