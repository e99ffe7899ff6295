<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="8" num_updates="0" admin_epoch="0">
  <configuration>
    <crm_config/>
    <nodes>
      <node id="1" uname="n1"/>
      <node id="2" uname="n2"/>
      <node id="3" uname="n3"/>
    </nodes>
    <resources>
      <group id="ora">
        <primitive id="address" class="ocf" type="IPaddr2" provider="heartbeat">
          <instance_attributes id="address-instance_attributes">
            <nvpair id="address-instance_attributes-cidr_netmask" name="cidr_netmask" value="24"/>
            <nvpair id="address-instance_attributes-ip" name="ip" value="192.0.2.85"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="10s" timeout="20s" id="address-monitor-interval-10s"/>
            <op name="start" interval="0s" timeout="20s" id="address-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="20s" id="address-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="balancer" class="ocf" type="azure-lb" provider="heartbeat">
          <instance_attributes id="balancer-instance_attributes">
            <nvpair id="balancer-instance_attributes-port" name="port" value="62503"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="10s" timeout="20s" id="balancer-monitor-interval-10s"/>
            <op name="start" interval="0s" timeout="20s" id="balancer-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="20s" id="balancer-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="volumes" class="ocf" type="LVM" provider="heartbeat">
          <instance_attributes id="volumes-instance_attributes">
            <nvpair id="volumes-instance_attributes-exclusive" name="exclusive" value="true"/>
            <nvpair id="volumes-instance_attributes-volgrpname" name="volgrpname" value="ora"/>
          </instance_attributes>
          <operations>
            <op name="methods" interval="0s" timeout="5s" id="volumes-methods-interval-0s"/>
            <op name="monitor" interval="10s" timeout="30s" id="volumes-monitor-interval-10s"/>
            <op name="start" interval="0s" timeout="30s" id="volumes-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="30s" id="volumes-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="files" class="ocf" type="Filesystem" provider="heartbeat">
          <instance_attributes id="files-instance_attributes">
            <nvpair id="files-instance_attributes-device" name="device" value="/dev/mapper/ora-data"/>
            <nvpair id="files-instance_attributes-directory" name="directory" value="/u02"/>
            <nvpair id="files-instance_attributes-fstype" name="fstype" value="xfs"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="20s" timeout="40s" id="files-monitor-interval-20s"/>
            <op name="start" interval="0s" timeout="60s" id="files-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="60s" id="files-stop-interval-0s"/>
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
