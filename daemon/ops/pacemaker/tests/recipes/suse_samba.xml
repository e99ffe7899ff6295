<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="10" num_updates="0" admin_epoch="0">
  <configuration>
    <crm_config/>
    <nodes>
      <node id="1" uname="n1"/>
      <node id="2" uname="n2"/>
    </nodes>
    <resources>
      <clone id="base-clone">
        <group id="base">
          <primitive id="dlm" class="ocf" type="controld" provider="pacemaker">
            <operations>
              <op name="monitor" interval="10s" timeout="20s" start-delay="0s" id="dlm-monitor-interval-10s"/>
              <op name="start" interval="0s" timeout="90s" id="dlm-start-interval-0s"/>
              <op name="stop" interval="0s" timeout="100s" id="dlm-stop-interval-0s"/>
            </operations>
          </primitive>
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
        </group>
      </clone>
      <clone id="smb-clone">
        <group id="smb">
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
          <primitive id="smbd" class="systemd" type="smb">
            <operations>
              <op name="monitor" interval="60s" id="smbd-monitor-interval-60s"/>
            </operations>
          </primitive>
        </group>
      </clone>
      <primitive id="sbd" class="stonith" type="fence_sbd">
        <instance_attributes id="sbd-instance_attributes">
          <nvpair id="sbd-instance_attributes-devices" name="devices" value="/dev/sdz"/>
          <nvpair id="sbd-instance_attributes-pcmk_delay_max" name="pcmk_delay_max" value="30"/>
        </instance_attributes>
        <operations>
          <op name="monitor" interval="60s" id="sbd-monitor-interval-60s"/>
        </operations>
      </primitive>
    </resources>
    <constraints>
      <rsc_colocation rsc="smb-clone" with-rsc="base-clone" score="INFINITY" id="colocation-smb-clone-base-clone-INFINITY"/>
      <rsc_order first="base-clone" then="smb-clone" first-action="start" then-action="start" id="order-base-clone-smb-clone-mandatory"/>
    </constraints>
  </configuration>
  <status/>
</cib>
