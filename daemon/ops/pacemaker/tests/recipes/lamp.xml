<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="5" num_updates="0" admin_epoch="0">
  <configuration>
    <crm_config/>
    <nodes>
      <node id="1" uname="n1"/>
      <node id="2" uname="n2"/>
    </nodes>
    <resources>
      <group id="web">
        <primitive id="fs" class="ocf" type="Filesystem" provider="heartbeat">
          <instance_attributes id="fs-instance_attributes">
            <nvpair id="fs-instance_attributes-device" name="device" value="/dev/sdb"/>
            <nvpair id="fs-instance_attributes-directory" name="directory" value="/srv"/>
            <nvpair id="fs-instance_attributes-fstype" name="fstype" value="xfs"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="20s" timeout="40s" id="fs-monitor-interval-20s"/>
            <op name="start" interval="0s" timeout="60s" id="fs-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="60s" id="fs-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="db" class="ocf" type="mysql" provider="heartbeat">
          <instance_attributes id="db-instance_attributes">
            <nvpair id="db-instance_attributes-datadir" name="datadir" value="/srv/mysql"/>
            <nvpair id="db-instance_attributes-test_passwd" name="test_passwd" value="SECRET-mysql"/>
            <nvpair id="db-instance_attributes-test_table" name="test_table" value="mysql.user"/>
          </instance_attributes>
          <operations>
            <op name="demote" interval="0s" timeout="120s" id="db-demote-interval-0s"/>
            <op name="monitor" interval="20s" timeout="30s" id="db-monitor-interval-20s"/>
            <op name="monitor" interval="10s" timeout="30s" role="Promoted" id="db-monitor-interval-10s"/>
            <op name="monitor" interval="30s" timeout="30s" role="Unpromoted" id="db-monitor-interval-30s"/>
            <op name="notify" interval="0s" timeout="90s" id="db-notify-interval-0s"/>
            <op name="promote" interval="0s" timeout="120s" id="db-promote-interval-0s"/>
            <op name="start" interval="0s" timeout="120s" id="db-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="120s" id="db-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="ip" class="ocf" type="IPaddr2" provider="heartbeat">
          <instance_attributes id="ip-instance_attributes">
            <nvpair id="ip-instance_attributes-cidr_netmask" name="cidr_netmask" value="24"/>
            <nvpair id="ip-instance_attributes-ip" name="ip" value="192.0.2.90"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="10s" timeout="20s" id="ip-monitor-interval-10s"/>
            <op name="start" interval="0s" timeout="20s" id="ip-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="20s" id="ip-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="site" class="ocf" type="apache" provider="heartbeat">
          <operations>
            <op name="monitor" interval="10s" timeout="20s" id="site-monitor-interval-10s"/>
            <op name="start" interval="0s" timeout="40s" id="site-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="60s" id="site-stop-interval-0s"/>
          </operations>
        </primitive>
      </group>
    </resources>
    <constraints/>
  </configuration>
  <status/>
</cib>
