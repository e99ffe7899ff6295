<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="6" num_updates="0" admin_epoch="0">
  <configuration>
    <crm_config/>
    <nodes>
      <node id="1" uname="n1"/>
      <node id="2" uname="n2"/>
    </nodes>
    <resources>
      <group id="web">
        <primitive id="vg" class="ocf" type="LVM-activate" provider="heartbeat">
          <instance_attributes id="vg-instance_attributes">
            <nvpair id="vg-instance_attributes-vg_access_mode" name="vg_access_mode" value="system_id"/>
            <nvpair id="vg-instance_attributes-vgname" name="vgname" value="web"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="30s" timeout="90s" id="vg-monitor-interval-30s"/>
            <op name="start" interval="0s" timeout="90s" id="vg-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="90s" id="vg-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="fs" class="ocf" type="Filesystem" provider="heartbeat">
          <instance_attributes id="fs-instance_attributes">
            <nvpair id="fs-instance_attributes-device" name="device" value="/dev/web/data"/>
            <nvpair id="fs-instance_attributes-directory" name="directory" value="/var/www"/>
            <nvpair id="fs-instance_attributes-fstype" name="fstype" value="xfs"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="20s" timeout="40s" id="fs-monitor-interval-20s"/>
            <op name="start" interval="0s" timeout="60s" id="fs-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="60s" id="fs-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="ip" class="ocf" type="IPaddr2" provider="heartbeat">
          <instance_attributes id="ip-instance_attributes">
            <nvpair id="ip-instance_attributes-cidr_netmask" name="cidr_netmask" value="24"/>
            <nvpair id="ip-instance_attributes-ip" name="ip" value="192.0.2.80"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="10s" timeout="20s" id="ip-monitor-interval-10s"/>
            <op name="start" interval="0s" timeout="20s" id="ip-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="20s" id="ip-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="site" class="ocf" type="apache" provider="heartbeat">
          <instance_attributes id="site-instance_attributes">
            <nvpair id="site-instance_attributes-configfile" name="configfile" value="/etc/httpd/conf/httpd.conf"/>
            <nvpair id="site-instance_attributes-statusurl" name="statusurl" value="http://127.0.0.1/server-status"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="10s" timeout="20s" id="site-monitor-interval-10s"/>
            <op name="start" interval="0s" timeout="40s" id="site-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="60s" id="site-stop-interval-0s"/>
          </operations>
        </primitive>
      </group>
      <primitive id="apc" class="stonith" type="fence_apc_snmp">
        <instance_attributes id="apc-instance_attributes">
          <nvpair id="apc-instance_attributes-ipaddr" name="ipaddr" value="apc.example.com"/>
          <nvpair id="apc-instance_attributes-login" name="login" value="apc"/>
          <nvpair id="apc-instance_attributes-passwd" name="passwd" value="SECRET-apc"/>
          <nvpair id="apc-instance_attributes-pcmk_host_map" name="pcmk_host_map" value="n1:1;n2:2"/>
        </instance_attributes>
        <operations>
          <op name="monitor" interval="60s" id="apc-monitor-interval-60s"/>
        </operations>
      </primitive>
    </resources>
    <constraints/>
  </configuration>
  <status/>
</cib>
