<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="7" num_updates="0" admin_epoch="0">
  <configuration>
    <crm_config/>
    <nodes>
      <node id="1" uname="n1"/>
      <node id="2" uname="n2"/>
      <node id="3" uname="n3"/>
    </nodes>
    <resources>
      <group id="web">
        <primitive id="volumes" class="ocf" type="LVM-activate" provider="heartbeat">
          <instance_attributes id="volumes-instance_attributes">
            <nvpair id="volumes-instance_attributes-vg_access_mode" name="vg_access_mode" value="system_id"/>
            <nvpair id="volumes-instance_attributes-vgname" name="vgname" value="web"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="30s" timeout="90s" id="volumes-monitor-interval-30s"/>
            <op name="start" interval="0s" timeout="90s" id="volumes-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="90s" id="volumes-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="files" class="ocf" type="Filesystem" provider="heartbeat">
          <instance_attributes id="files-instance_attributes">
            <nvpair id="files-instance_attributes-device" name="device" value="/dev/web/data"/>
            <nvpair id="files-instance_attributes-directory" name="directory" value="/var/www"/>
            <nvpair id="files-instance_attributes-fstype" name="fstype" value="xfs"/>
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
            <nvpair id="address-instance_attributes-ip" name="ip" value="192.0.2.80"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="10s" timeout="20s" id="address-monitor-interval-10s"/>
            <op name="start" interval="0s" timeout="20s" id="address-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="20s" id="address-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="site" class="ocf" type="apache" provider="heartbeat">
          <instance_attributes id="site-instance_attributes">
            <nvpair id="site-instance_attributes-configfile" name="configfile" value="/etc/apache2/apache2.conf"/>
            <nvpair id="site-instance_attributes-statusurl" name="statusurl" value="http://127.0.0.1/server-status"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="10s" timeout="20s" id="site-monitor-interval-10s"/>
            <op name="start" interval="0s" timeout="40s" id="site-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="60s" id="site-stop-interval-0s"/>
          </operations>
        </primitive>
      </group>
      <primitive id="apc" class="stonith" type="fence_apc">
        <instance_attributes id="apc-instance_attributes">
          <nvpair id="apc-instance_attributes-ip" name="ip" value="apc.example.com"/>
          <nvpair id="apc-instance_attributes-password" name="password" value="SECRET-apc"/>
          <nvpair id="apc-instance_attributes-pcmk_host_map" name="pcmk_host_map" value="n1:1;n2:2;n3:3"/>
          <nvpair id="apc-instance_attributes-username" name="username" value="apc"/>
        </instance_attributes>
        <operations>
          <op name="monitor" interval="60s" id="apc-monitor-interval-60s"/>
        </operations>
      </primitive>
    </resources>
    <constraints>
      <rsc_location id="location-web-n2-50" rsc="web" node="n2" score="50"/>
    </constraints>
  </configuration>
  <status/>
</cib>
