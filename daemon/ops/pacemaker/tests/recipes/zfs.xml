<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="5" num_updates="0" admin_epoch="0">
  <configuration>
    <crm_config/>
    <nodes>
      <node id="1" uname="n1"/>
      <node id="2" uname="n2"/>
    </nodes>
    <resources>
      <group id="tank">
        <primitive id="pool" class="ocf" type="ZFS" provider="heartbeat">
          <instance_attributes id="pool-instance_attributes">
            <nvpair id="pool-instance_attributes-importargs" name="importargs" value="-d /dev/mapper/"/>
            <nvpair id="pool-instance_attributes-pool" name="pool" value="tank"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="5s" timeout="30s" id="pool-monitor-interval-5s"/>
            <op name="start" timeout="90" interval="0s" id="pool-start-interval-0s"/>
            <op name="stop" timeout="90" interval="0s" id="pool-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="ip" class="ocf" type="IPaddr2" provider="heartbeat">
          <instance_attributes id="ip-instance_attributes">
            <nvpair id="ip-instance_attributes-cidr_netmask" name="cidr_netmask" value="24"/>
            <nvpair id="ip-instance_attributes-ip" name="ip" value="192.0.2.95"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="10s" timeout="20s" id="ip-monitor-interval-10s"/>
            <op name="start" interval="0s" timeout="20s" id="ip-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="20s" id="ip-stop-interval-0s"/>
          </operations>
        </primitive>
      </group>
      <primitive id="scsi" class="stonith" type="fence_scsi">
        <instance_attributes id="scsi-instance_attributes">
          <nvpair id="scsi-instance_attributes-devices" name="devices" value="/dev/sdb"/>
          <nvpair id="scsi-instance_attributes-pcmk_host_list" name="pcmk_host_list" value="n1 n2"/>
          <nvpair id="scsi-instance_attributes-pcmk_monitor_action" name="pcmk_monitor_action" value="metadata"/>
        </instance_attributes>
        <meta_attributes id="scsi-meta_attributes">
          <nvpair id="scsi-meta_attributes-provides" name="provides" value="unfencing"/>
        </meta_attributes>
        <operations>
          <op name="monitor" interval="60s" id="scsi-monitor-interval-60s"/>
        </operations>
      </primitive>
    </resources>
    <constraints/>
    <rsc_defaults>
      <meta_attributes id="rsc_defaults-meta_attributes">
        <nvpair id="rsc_defaults-meta_attributes-resource-stickiness" name="resource-stickiness" value="100"/>
      </meta_attributes>
    </rsc_defaults>
  </configuration>
  <status/>
</cib>
