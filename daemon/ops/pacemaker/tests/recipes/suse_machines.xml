<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="8" num_updates="0" admin_epoch="0">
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
              <nvpair id="fs-instance_attributes-directory" name="directory" value="/vm"/>
              <nvpair id="fs-instance_attributes-fstype" name="fstype" value="ocfs2"/>
            </instance_attributes>
            <operations>
              <op name="monitor" interval="20s" timeout="40s" id="fs-monitor-interval-20s"/>
              <op name="start" interval="0s" timeout="60s" id="fs-start-interval-0s"/>
              <op name="stop" interval="0s" timeout="60s" id="fs-stop-interval-0s"/>
            </operations>
          </primitive>
        </group>
      </clone>
      <primitive id="vm" class="ocf" type="VirtualDomain" provider="heartbeat">
        <instance_attributes id="vm-instance_attributes">
          <nvpair id="vm-instance_attributes-config" name="config" value="/vm/a.xml"/>
        </instance_attributes>
        <meta_attributes id="vm-meta_attributes">
          <nvpair id="vm-meta_attributes-allow-migrate" name="allow-migrate" value="true"/>
        </meta_attributes>
        <operations>
          <op name="migrate_from" interval="0s" timeout="60s" id="vm-migrate_from-interval-0s"/>
          <op name="migrate_to" interval="0s" timeout="120s" id="vm-migrate_to-interval-0s"/>
          <op name="monitor" interval="10s" timeout="30s" id="vm-monitor-interval-10s"/>
          <op name="start" interval="0s" timeout="90s" id="vm-start-interval-0s"/>
          <op name="stop" interval="0s" timeout="90s" id="vm-stop-interval-0s"/>
        </operations>
      </primitive>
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
      <rsc_colocation rsc="vm" with-rsc="base-clone" score="INFINITY" id="colocation-vm-base-clone-INFINITY"/>
      <rsc_order first="base-clone" then="vm" first-action="start" then-action="start" id="order-base-clone-vm-mandatory"/>
    </constraints>
  </configuration>
  <status/>
</cib>
