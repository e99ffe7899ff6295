<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="4" num_updates="0" admin_epoch="0">
  <configuration>
    <crm_config/>
    <nodes>
      <node id="1" uname="n1"/>
      <node id="2" uname="n2"/>
      <node id="3" uname="n3"/>
    </nodes>
    <resources>
      <group id="tank">
        <primitive id="pool" class="ocf" type="ZFS" provider="heartbeat">
          <instance_attributes id="pool-instance_attributes">
            <nvpair id="pool-instance_attributes-pool" name="pool" value="tank"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="5s" timeout="30s" id="pool-monitor-interval-5s"/>
            <op name="start" interval="0s" timeout="60s" id="pool-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="60s" id="pool-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="address" class="ocf" type="IPaddr2" provider="heartbeat">
          <instance_attributes id="address-instance_attributes">
            <nvpair id="address-instance_attributes-cidr_netmask" name="cidr_netmask" value="24"/>
            <nvpair id="address-instance_attributes-ip" name="ip" value="192.0.2.92"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="10s" timeout="20s" id="address-monitor-interval-10s"/>
            <op name="start" interval="0s" timeout="20s" id="address-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="20s" id="address-stop-interval-0s"/>
          </operations>
        </primitive>
      </group>
      <primitive id="scsi" class="stonith" type="fence_scsi">
        <instance_attributes id="scsi-instance_attributes">
          <nvpair id="scsi-instance_attributes-devices" name="devices" value="/dev/sdb"/>
          <nvpair id="scsi-instance_attributes-pcmk_host_list" name="pcmk_host_list" value="n1 n2 n3"/>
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
  </configuration>
  <status/>
</cib>
