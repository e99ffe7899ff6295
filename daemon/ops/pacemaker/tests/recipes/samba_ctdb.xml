<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="12" num_updates="0" admin_epoch="0">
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
            <op name="monitor" interval="10s" timeout="20s" start-delay="0s" id="dlm-monitor-interval-10s"/>
            <op name="start" interval="0s" timeout="90s" id="dlm-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="100s" id="dlm-stop-interval-0s"/>
          </operations>
        </primitive>
      </clone>
      <clone id="fs-clone">
        <primitive id="fs" class="ocf" type="Filesystem" provider="heartbeat">
          <instance_attributes id="fs-instance_attributes">
            <nvpair id="fs-instance_attributes-device" name="device" value="/dev/sdb"/>
            <nvpair id="fs-instance_attributes-directory" name="directory" value="/srv"/>
            <nvpair id="fs-instance_attributes-fstype" name="fstype" value="gfs2"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="20s" timeout="40s" id="fs-monitor-interval-20s"/>
            <op name="start" interval="0s" timeout="60s" id="fs-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="60s" id="fs-stop-interval-0s"/>
          </operations>
        </primitive>
      </clone>
      <clone id="ctdb-clone">
        <primitive id="ctdb" class="ocf" type="CTDB" provider="heartbeat">
          <instance_attributes id="ctdb-instance_attributes">
            <nvpair id="ctdb-instance_attributes-ctdb_recovery_lock" name="ctdb_recovery_lock" value="/srv/lock"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="10s" timeout="20s" id="ctdb-monitor-interval-10s"/>
            <op name="start" interval="0s" timeout="90s" id="ctdb-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="100s" id="ctdb-stop-interval-0s"/>
          </operations>
        </primitive>
      </clone>
      <clone id="smb-clone">
        <primitive id="smb" class="systemd" type="smb">
          <operations>
            <op name="monitor" interval="60s" id="smb-monitor-interval-60s"/>
          </operations>
        </primitive>
      </clone>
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
      <rsc_colocation rsc="fs-clone" with-rsc="dlm-clone" score="INFINITY" id="colocation-fs-clone-dlm-clone-INFINITY"/>
      <rsc_order first="dlm-clone" then="fs-clone" first-action="start" then-action="start" id="order-dlm-clone-fs-clone-mandatory"/>
      <rsc_colocation rsc="ctdb-clone" with-rsc="fs-clone" score="INFINITY" id="colocation-ctdb-clone-fs-clone-INFINITY"/>
      <rsc_order first="fs-clone" then="ctdb-clone" first-action="start" then-action="start" id="order-fs-clone-ctdb-clone-mandatory"/>
      <rsc_colocation rsc="smb-clone" with-rsc="ctdb-clone" score="INFINITY" id="colocation-smb-clone-ctdb-clone-INFINITY"/>
      <rsc_order first="ctdb-clone" then="smb-clone" first-action="start" then-action="start" id="order-ctdb-clone-smb-clone-mandatory"/>
    </constraints>
  </configuration>
  <status/>
</cib>
