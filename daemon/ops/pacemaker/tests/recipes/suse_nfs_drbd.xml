<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="11" num_updates="0" admin_epoch="0">
  <configuration>
    <crm_config/>
    <nodes>
      <node id="1" uname="n1"/>
      <node id="2" uname="n2"/>
    </nodes>
    <resources>
      <group id="nfs">
        <primitive id="state" class="ocf" type="Filesystem" provider="heartbeat">
          <instance_attributes id="state-instance_attributes">
            <nvpair id="state-instance_attributes-device" name="device" value="/dev/drbd0"/>
            <nvpair id="state-instance_attributes-directory" name="directory" value="/var/lib/nfs"/>
            <nvpair id="state-instance_attributes-fstype" name="fstype" value="ext4"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="20s" timeout="40s" id="state-monitor-interval-20s"/>
            <op name="start" interval="0s" timeout="60s" id="state-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="60s" id="state-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="share" class="ocf" type="Filesystem" provider="heartbeat">
          <instance_attributes id="share-instance_attributes">
            <nvpair id="share-instance_attributes-device" name="device" value="/dev/drbd1"/>
            <nvpair id="share-instance_attributes-directory" name="directory" value="/srv/nfs/share"/>
            <nvpair id="share-instance_attributes-fstype" name="fstype" value="ext4"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="20s" timeout="40s" id="share-monitor-interval-20s"/>
            <op name="start" interval="0s" timeout="60s" id="share-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="60s" id="share-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="server" class="ocf" type="nfsserver" provider="heartbeat">
          <instance_attributes id="server-instance_attributes">
            <nvpair id="server-instance_attributes-nfs_server_scope" name="nfs_server_scope" value="SUSE"/>
            <nvpair id="server-instance_attributes-nfs_shared_infodir" name="nfs_shared_infodir" value="/var/lib/nfs"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="10s" timeout="20s" id="server-monitor-interval-10s"/>
            <op name="start" interval="0s" timeout="40s" id="server-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="20s" id="server-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="export" class="ocf" type="exportfs" provider="heartbeat">
          <instance_attributes id="export-instance_attributes">
            <nvpair id="export-instance_attributes-clientspec" name="clientspec" value="192.0.2.0/24"/>
            <nvpair id="export-instance_attributes-directory" name="directory" value="/srv/nfs/share"/>
            <nvpair id="export-instance_attributes-fsid" name="fsid" value="101"/>
            <nvpair id="export-instance_attributes-options" name="options" value="rw,mountpoint"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="30s" timeout="90s" id="export-monitor-interval-30s"/>
            <op name="start" interval="0s" timeout="40s" id="export-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="120s" id="export-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="ip" class="ocf" type="IPaddr2" provider="heartbeat">
          <instance_attributes id="ip-instance_attributes">
            <nvpair id="ip-instance_attributes-ip" name="ip" value="192.0.2.99"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="10s" timeout="20s" id="ip-monitor-interval-10s"/>
            <op name="start" interval="0s" timeout="20s" id="ip-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="20s" id="ip-stop-interval-0s"/>
          </operations>
        </primitive>
      </group>
      <primitive id="sbd" class="stonith" type="fence_sbd">
        <instance_attributes id="sbd-instance_attributes">
          <nvpair id="sbd-instance_attributes-devices" name="devices" value="/dev/sdz"/>
          <nvpair id="sbd-instance_attributes-pcmk_delay_max" name="pcmk_delay_max" value="30"/>
        </instance_attributes>
        <operations>
          <op name="monitor" interval="60s" id="sbd-monitor-interval-60s"/>
        </operations>
      </primitive>
      <clone id="drbd-clone">
        <primitive id="drbd" class="ocf" type="drbd" provider="linbit">
          <instance_attributes id="drbd-instance_attributes">
            <nvpair id="drbd-instance_attributes-drbd_resource" name="drbd_resource" value="r0"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="60s" id="drbd-monitor-interval-60s"/>
          </operations>
        </primitive>
        <meta_attributes id="drbd-clone-meta_attributes">
          <nvpair id="drbd-clone-meta_attributes-notify" name="notify" value="true"/>
          <nvpair id="drbd-clone-meta_attributes-promotable" name="promotable" value="true"/>
        </meta_attributes>
      </clone>
    </resources>
    <constraints>
      <rsc_colocation rsc="nfs" with-rsc="drbd-clone" score="INFINITY" rsc-role="Started" with-rsc-role="Promoted" id="colocation-nfs-drbd-clone-INFINITY"/>
      <rsc_order first="drbd-clone" then="nfs" first-action="promote" then-action="start" id="order-drbd-clone-nfs-mandatory"/>
    </constraints>
    <rsc_defaults>
      <meta_attributes id="rsc_defaults-meta_attributes">
        <nvpair id="rsc_defaults-meta_attributes-resource-stickiness" name="resource-stickiness" value="200"/>
      </meta_attributes>
    </rsc_defaults>
  </configuration>
  <status/>
</cib>
