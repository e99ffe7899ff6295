<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="20" num_updates="0" admin_epoch="0">
  <configuration>
    <crm_config/>
    <nodes>
      <node id="1" uname="n1"/>
      <node id="2" uname="n2"/>
    </nodes>
    <resources>
      <clone id="nfs-clone">
        <group id="nfs">
          <primitive id="server" class="ocf" type="nfsserver" provider="heartbeat">
            <operations>
              <op name="monitor" interval="10s" timeout="20s" id="server-monitor-interval-10s"/>
              <op name="start" interval="0s" timeout="40s" id="server-start-interval-0s"/>
              <op name="stop" interval="0s" timeout="20s" id="server-stop-interval-0s"/>
            </operations>
          </primitive>
          <primitive id="root" class="ocf" type="exportfs" provider="heartbeat">
            <instance_attributes id="root-instance_attributes">
              <nvpair id="root-instance_attributes-clientspec" name="clientspec" value="*"/>
              <nvpair id="root-instance_attributes-directory" name="directory" value="/exports"/>
              <nvpair id="root-instance_attributes-fsid" name="fsid" value="0"/>
              <nvpair id="root-instance_attributes-options" name="options" value="rw"/>
            </instance_attributes>
            <operations>
              <op name="monitor" interval="10s" timeout="20s" id="root-monitor-interval-10s"/>
              <op name="start" interval="0s" timeout="40s" id="root-start-interval-0s"/>
              <op name="stop" interval="0s" timeout="120s" id="root-stop-interval-0s"/>
            </operations>
          </primitive>
        </group>
        <meta_attributes id="nfs-clone-meta_attributes">
          <nvpair id="nfs-clone-meta_attributes-interleave" name="interleave" value="true"/>
        </meta_attributes>
      </clone>
      <group id="disk1">
        <primitive id="fs1" class="ocf" type="Filesystem" provider="heartbeat">
          <instance_attributes id="fs1-instance_attributes">
            <nvpair id="fs1-instance_attributes-device" name="device" value="/dev/sdb"/>
            <nvpair id="fs1-instance_attributes-directory" name="directory" value="/exports/1"/>
            <nvpair id="fs1-instance_attributes-fstype" name="fstype" value="ext4"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="20s" timeout="40s" id="fs1-monitor-interval-20s"/>
            <op name="start" interval="0s" timeout="60s" id="fs1-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="60s" id="fs1-stop-interval-0s"/>
          </operations>
        </primitive>
      </group>
      <group id="share1">
        <primitive id="export1" class="ocf" type="exportfs" provider="heartbeat">
          <instance_attributes id="export1-instance_attributes">
            <nvpair id="export1-instance_attributes-clientspec" name="clientspec" value="*"/>
            <nvpair id="export1-instance_attributes-directory" name="directory" value="/exports/1"/>
            <nvpair id="export1-instance_attributes-fsid" name="fsid" value="1"/>
            <nvpair id="export1-instance_attributes-options" name="options" value="rw"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="10s" timeout="20s" id="export1-monitor-interval-10s"/>
            <op name="start" interval="0s" timeout="40s" id="export1-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="120s" id="export1-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="ip1" class="ocf" type="IPaddr2" provider="heartbeat">
          <instance_attributes id="ip1-instance_attributes">
            <nvpair id="ip1-instance_attributes-cidr_netmask" name="cidr_netmask" value="24"/>
            <nvpair id="ip1-instance_attributes-ip" name="ip" value="192.0.2.91"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="10s" timeout="20s" id="ip1-monitor-interval-10s"/>
            <op name="start" interval="0s" timeout="20s" id="ip1-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="20s" id="ip1-stop-interval-0s"/>
          </operations>
        </primitive>
      </group>
      <group id="disk2">
        <primitive id="fs2" class="ocf" type="Filesystem" provider="heartbeat">
          <instance_attributes id="fs2-instance_attributes">
            <nvpair id="fs2-instance_attributes-device" name="device" value="/dev/sdc"/>
            <nvpair id="fs2-instance_attributes-directory" name="directory" value="/exports/2"/>
            <nvpair id="fs2-instance_attributes-fstype" name="fstype" value="ext4"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="20s" timeout="40s" id="fs2-monitor-interval-20s"/>
            <op name="start" interval="0s" timeout="60s" id="fs2-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="60s" id="fs2-stop-interval-0s"/>
          </operations>
        </primitive>
      </group>
      <group id="share2">
        <primitive id="export2" class="ocf" type="exportfs" provider="heartbeat">
          <instance_attributes id="export2-instance_attributes">
            <nvpair id="export2-instance_attributes-clientspec" name="clientspec" value="*"/>
            <nvpair id="export2-instance_attributes-directory" name="directory" value="/exports/2"/>
            <nvpair id="export2-instance_attributes-fsid" name="fsid" value="2"/>
            <nvpair id="export2-instance_attributes-options" name="options" value="rw"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="10s" timeout="20s" id="export2-monitor-interval-10s"/>
            <op name="start" interval="0s" timeout="40s" id="export2-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="120s" id="export2-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="ip2" class="ocf" type="IPaddr2" provider="heartbeat">
          <instance_attributes id="ip2-instance_attributes">
            <nvpair id="ip2-instance_attributes-cidr_netmask" name="cidr_netmask" value="24"/>
            <nvpair id="ip2-instance_attributes-ip" name="ip" value="192.0.2.92"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="10s" timeout="20s" id="ip2-monitor-interval-10s"/>
            <op name="start" interval="0s" timeout="20s" id="ip2-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="20s" id="ip2-stop-interval-0s"/>
          </operations>
        </primitive>
      </group>
    </resources>
    <constraints>
      <rsc_order first="disk1" then="nfs-clone" first-action="start" then-action="start" id="order-disk1-nfs-clone-mandatory"/>
      <rsc_colocation rsc="disk1" with-rsc="nfs-clone" score="INFINITY" id="colocation-disk1-nfs-clone-INFINITY"/>
      <rsc_colocation rsc="share1" with-rsc="disk1" score="INFINITY" id="colocation-share1-disk1-INFINITY"/>
      <rsc_order first="disk1" then="share1" first-action="start" then-action="start" id="order-disk1-share1-mandatory"/>
      <rsc_order first="nfs-clone" then="share1" first-action="start" then-action="start" id="order-nfs-clone-share1-mandatory"/>
      <rsc_order first="disk2" then="nfs-clone" first-action="start" then-action="start" id="order-disk2-nfs-clone-mandatory"/>
      <rsc_colocation rsc="disk2" with-rsc="nfs-clone" score="INFINITY" id="colocation-disk2-nfs-clone-INFINITY"/>
      <rsc_colocation rsc="share2" with-rsc="disk2" score="INFINITY" id="colocation-share2-disk2-INFINITY"/>
      <rsc_order first="disk2" then="share2" first-action="start" then-action="start" id="order-disk2-share2-mandatory"/>
      <rsc_order first="nfs-clone" then="share2" first-action="start" then-action="start" id="order-nfs-clone-share2-mandatory"/>
    </constraints>
  </configuration>
  <status/>
</cib>
