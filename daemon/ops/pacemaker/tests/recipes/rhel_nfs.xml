<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="10" num_updates="0" admin_epoch="0">
  <configuration>
    <crm_config/>
    <nodes>
      <node id="1" uname="n1"/>
      <node id="2" uname="n2"/>
    </nodes>
    <resources>
      <group id="nas">
        <primitive id="vg" class="ocf" type="LVM-activate" provider="heartbeat">
          <instance_attributes id="vg-instance_attributes">
            <nvpair id="vg-instance_attributes-vg_access_mode" name="vg_access_mode" value="system_id"/>
            <nvpair id="vg-instance_attributes-vgname" name="vgname" value="nas"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="30s" timeout="90s" id="vg-monitor-interval-30s"/>
            <op name="start" interval="0s" timeout="90s" id="vg-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="90s" id="vg-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="fs" class="ocf" type="Filesystem" provider="heartbeat">
          <instance_attributes id="fs-instance_attributes">
            <nvpair id="fs-instance_attributes-device" name="device" value="/dev/nas/data"/>
            <nvpair id="fs-instance_attributes-directory" name="directory" value="/share"/>
            <nvpair id="fs-instance_attributes-fstype" name="fstype" value="xfs"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="20s" timeout="40s" id="fs-monitor-interval-20s"/>
            <op name="start" interval="0s" timeout="60s" id="fs-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="60s" id="fs-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="server" class="ocf" type="nfsserver" provider="heartbeat">
          <instance_attributes id="server-instance_attributes">
            <nvpair id="server-instance_attributes-nfs_no_notify" name="nfs_no_notify" value="true"/>
            <nvpair id="server-instance_attributes-nfs_shared_infodir" name="nfs_shared_infodir" value="/share/info"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="10s" timeout="20s" id="server-monitor-interval-10s"/>
            <op name="start" interval="0s" timeout="40s" id="server-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="20s" id="server-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="export0" class="ocf" type="exportfs" provider="heartbeat">
          <instance_attributes id="export0-instance_attributes">
            <nvpair id="export0-instance_attributes-clientspec" name="clientspec" value="192.0.2.0/255.255.255.0"/>
            <nvpair id="export0-instance_attributes-directory" name="directory" value="/share/exports"/>
            <nvpair id="export0-instance_attributes-fsid" name="fsid" value="0"/>
            <nvpair id="export0-instance_attributes-options" name="options" value="rw,sync,no_root_squash"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="10s" timeout="20s" id="export0-monitor-interval-10s"/>
            <op name="start" interval="0s" timeout="40s" id="export0-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="120s" id="export0-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="export1" class="ocf" type="exportfs" provider="heartbeat">
          <instance_attributes id="export1-instance_attributes">
            <nvpair id="export1-instance_attributes-clientspec" name="clientspec" value="192.0.2.0/255.255.255.0"/>
            <nvpair id="export1-instance_attributes-directory" name="directory" value="/share/exports/a"/>
            <nvpair id="export1-instance_attributes-fsid" name="fsid" value="1"/>
            <nvpair id="export1-instance_attributes-options" name="options" value="rw,sync,no_root_squash"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="10s" timeout="20s" id="export1-monitor-interval-10s"/>
            <op name="start" interval="0s" timeout="40s" id="export1-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="120s" id="export1-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="export2" class="ocf" type="exportfs" provider="heartbeat">
          <instance_attributes id="export2-instance_attributes">
            <nvpair id="export2-instance_attributes-clientspec" name="clientspec" value="192.0.2.0/255.255.255.0"/>
            <nvpair id="export2-instance_attributes-directory" name="directory" value="/share/exports/b"/>
            <nvpair id="export2-instance_attributes-fsid" name="fsid" value="2"/>
            <nvpair id="export2-instance_attributes-options" name="options" value="rw,sync,no_root_squash"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="10s" timeout="20s" id="export2-monitor-interval-10s"/>
            <op name="start" interval="0s" timeout="40s" id="export2-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="120s" id="export2-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="ip" class="ocf" type="IPaddr2" provider="heartbeat">
          <instance_attributes id="ip-instance_attributes">
            <nvpair id="ip-instance_attributes-cidr_netmask" name="cidr_netmask" value="24"/>
            <nvpair id="ip-instance_attributes-ip" name="ip" value="192.0.2.81"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="10s" timeout="20s" id="ip-monitor-interval-10s"/>
            <op name="start" interval="0s" timeout="20s" id="ip-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="20s" id="ip-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="notify" class="ocf" type="nfsnotify" provider="heartbeat">
          <instance_attributes id="notify-instance_attributes">
            <nvpair id="notify-instance_attributes-source_host" name="source_host" value="192.0.2.81"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="30s" timeout="90s" id="notify-monitor-interval-30s"/>
            <op name="reload" interval="0s" timeout="90s" id="notify-reload-interval-0s"/>
            <op name="start" interval="0s" timeout="90s" id="notify-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="90s" id="notify-stop-interval-0s"/>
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
