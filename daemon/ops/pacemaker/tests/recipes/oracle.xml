<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="8" num_updates="0" admin_epoch="0">
  <configuration>
    <crm_config/>
    <nodes>
      <node id="1" uname="n1"/>
      <node id="2" uname="n2"/>
    </nodes>
    <resources>
      <group id="ora">
        <primitive id="ip" class="ocf" type="IPaddr2" provider="heartbeat">
          <instance_attributes id="ip-instance_attributes">
            <nvpair id="ip-instance_attributes-cidr_netmask" name="cidr_netmask" value="24"/>
            <nvpair id="ip-instance_attributes-ip" name="ip" value="192.0.2.87"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="10s" timeout="20s" id="ip-monitor-interval-10s"/>
            <op name="start" interval="0s" timeout="20s" id="ip-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="20s" id="ip-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="lb" class="ocf" type="azure-lb" provider="heartbeat">
          <instance_attributes id="lb-instance_attributes">
            <nvpair id="lb-instance_attributes-port" name="port" value="62503"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="10s" timeout="20s" id="lb-monitor-interval-10s"/>
            <op name="start" interval="0s" timeout="20s" id="lb-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="20s" id="lb-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="vg" class="ocf" type="LVM" provider="heartbeat">
          <instance_attributes id="vg-instance_attributes">
            <nvpair id="vg-instance_attributes-exclusive" name="exclusive" value="true"/>
            <nvpair id="vg-instance_attributes-volgrpname" name="volgrpname" value="ora"/>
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
            <nvpair id="fs-instance_attributes-device" name="device" value="/dev/ora/data"/>
            <nvpair id="fs-instance_attributes-directory" name="directory" value="/u02"/>
            <nvpair id="fs-instance_attributes-fstype" name="fstype" value="xfs"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="20s" timeout="40s" id="fs-monitor-interval-20s"/>
            <op name="start" interval="0s" timeout="60s" id="fs-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="60s" id="fs-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="listener" class="ocf" type="oralsnr" provider="heartbeat">
          <instance_attributes id="listener-instance_attributes">
            <nvpair id="listener-instance_attributes-sid" name="sid" value="orcl"/>
          </instance_attributes>
          <operations>
            <op name="methods" interval="0s" timeout="5s" id="listener-methods-interval-0s"/>
            <op name="monitor" interval="10s" timeout="30s" id="listener-monitor-interval-10s"/>
            <op name="start" interval="0s" timeout="120s" id="listener-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="120s" id="listener-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="server" class="ocf" type="oracle" provider="heartbeat">
          <instance_attributes id="server-instance_attributes">
            <nvpair id="server-instance_attributes-monpassword" name="monpassword" value="SECRET-oracle"/>
            <nvpair id="server-instance_attributes-monuser" name="monuser" value="mon"/>
            <nvpair id="server-instance_attributes-sid" name="sid" value="orcl"/>
          </instance_attributes>
          <operations>
            <op name="methods" interval="0s" timeout="5s" id="server-methods-interval-0s"/>
            <op name="monitor" interval="120s" timeout="30s" id="server-monitor-interval-120s"/>
            <op name="start" interval="0s" timeout="120s" id="server-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="120s" id="server-stop-interval-0s"/>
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
  </configuration>
  <status/>
</cib>
