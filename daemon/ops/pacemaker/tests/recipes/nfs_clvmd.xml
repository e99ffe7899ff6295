<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="14" num_updates="0" admin_epoch="0">
  <configuration>
    <crm_config/>
    <nodes>
      <node id="1" uname="n1"/>
      <node id="2" uname="n2"/>
    </nodes>
    <resources>
      <clone id="dlm-clone">
        <primitive id="dlm" class="ocf" type="controld" provider="pacemaker">
          <operations>
            <op name="monitor" interval="30s" on-fail="fence" id="dlm-monitor-interval-30s"/>
            <op name="start" interval="0s" timeout="90s" id="dlm-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="100s" id="dlm-stop-interval-0s"/>
          </operations>
        </primitive>
        <meta_attributes id="dlm-clone-meta_attributes">
          <nvpair id="dlm-clone-meta_attributes-interleave" name="interleave" value="true"/>
          <nvpair id="dlm-clone-meta_attributes-ordered" name="ordered" value="true"/>
        </meta_attributes>
      </clone>
      <clone id="clvmd-clone">
        <primitive id="clvmd" class="ocf" type="clvm" provider="heartbeat">
          <operations>
            <op name="monitor" interval="30s" on-fail="fence" id="clvmd-monitor-interval-30s"/>
            <op name="start" interval="0s" timeout="90s" id="clvmd-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="90s" id="clvmd-stop-interval-0s"/>
          </operations>
        </primitive>
        <meta_attributes id="clvmd-clone-meta_attributes">
          <nvpair id="clvmd-clone-meta_attributes-interleave" name="interleave" value="true"/>
          <nvpair id="clvmd-clone-meta_attributes-ordered" name="ordered" value="true"/>
        </meta_attributes>
      </clone>
      <group id="nas">
        <primitive id="vg" class="ocf" type="LVM" provider="heartbeat">
          <instance_attributes id="vg-instance_attributes">
            <nvpair id="vg-instance_attributes-exclusive" name="exclusive" value="true"/>
            <nvpair id="vg-instance_attributes-volgrpname" name="volgrpname" value="nas"/>
          </instance_attributes>
          <operations>
            <op name="methods" interval="0s" timeout="5s" id="vg-methods-interval-0s"/>
            <op name="monitor" interval="10s" timeout="30s" id="vg-monitor-interval-10s"/>
            <op name="start" interval="0s" timeout="30s" id="vg-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="30s" id="vg-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="fs" class="ocf" type="Filesystem" provider="heartbeat">
          <instance_attributes id="fs-instance_attributes">
            <nvpair id="fs-instance_attributes-device" name="device" value="/dev/nas/data"/>
            <nvpair id="fs-instance_attributes-directory" name="directory" value="/share"/>
            <nvpair id="fs-instance_attributes-fstype" name="fstype" value="ext4"/>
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
        <primitive id="export" class="ocf" type="exportfs" provider="heartbeat">
          <instance_attributes id="export-instance_attributes">
            <nvpair id="export-instance_attributes-clientspec" name="clientspec" value="*"/>
            <nvpair id="export-instance_attributes-directory" name="directory" value="/share/exports"/>
            <nvpair id="export-instance_attributes-fsid" name="fsid" value="0"/>
            <nvpair id="export-instance_attributes-options" name="options" value="rw,sync"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="10s" timeout="20s" id="export-monitor-interval-10s"/>
            <op name="start" interval="0s" timeout="40s" id="export-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="120s" id="export-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="ip" class="ocf" type="IPaddr2" provider="heartbeat">
          <instance_attributes id="ip-instance_attributes">
            <nvpair id="ip-instance_attributes-cidr_netmask" name="cidr_netmask" value="24"/>
            <nvpair id="ip-instance_attributes-ip" name="ip" value="192.0.2.84"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="10s" timeout="20s" id="ip-monitor-interval-10s"/>
            <op name="start" interval="0s" timeout="20s" id="ip-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="20s" id="ip-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="notify" class="ocf" type="nfsnotify" provider="heartbeat">
          <instance_attributes id="notify-instance_attributes">
            <nvpair id="notify-instance_attributes-source_host" name="source_host" value="192.0.2.84"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="30s" timeout="90s" id="notify-monitor-interval-30s"/>
            <op name="reload" interval="0s" timeout="90s" id="notify-reload-interval-0s"/>
            <op name="start" interval="0s" timeout="90s" id="notify-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="90s" id="notify-stop-interval-0s"/>
          </operations>
        </primitive>
      </group>
      <primitive id="xvm" class="stonith" type="fence_xvm">
        <instance_attributes id="xvm-instance_attributes">
          <nvpair id="xvm-instance_attributes-key_file" name="key_file" value="/etc/cluster/fence_xvm.key"/>
          <nvpair id="xvm-instance_attributes-pcmk_host_map" name="pcmk_host_map" value="n1:vm1;n2:vm2"/>
        </instance_attributes>
        <operations>
          <op name="monitor" interval="60s" id="xvm-monitor-interval-60s"/>
        </operations>
      </primitive>
    </resources>
    <constraints>
      <rsc_colocation rsc="clvmd-clone" with-rsc="dlm-clone" score="INFINITY" id="colocation-clvmd-clone-dlm-clone-INFINITY"/>
      <rsc_order first="dlm-clone" then="clvmd-clone" first-action="start" then-action="start" id="order-dlm-clone-clvmd-clone-mandatory"/>
      <rsc_colocation rsc="nas" with-rsc="clvmd-clone" score="INFINITY" id="colocation-nas-clvmd-clone-INFINITY"/>
      <rsc_order first="clvmd-clone" then="nas" first-action="start" then-action="start" id="order-clvmd-clone-nas-mandatory"/>
    </constraints>
  </configuration>
  <status/>
</cib>
