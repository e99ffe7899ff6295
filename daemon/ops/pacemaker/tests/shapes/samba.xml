<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="7" num_updates="0" admin_epoch="0">
  <configuration>
    <crm_config/>
    <nodes>
      <node id="1" uname="n1"/>
      <node id="2" uname="n2"/>
      <node id="3" uname="n3"/>
    </nodes>
    <resources>
      <group id="samba">
        <primitive id="files" class="ocf" type="Filesystem" provider="heartbeat">
          <instance_attributes id="files-instance_attributes">
            <nvpair id="files-instance_attributes-device" name="device" value="/dev/sdb1"/>
            <nvpair id="files-instance_attributes-directory" name="directory" value="/srv/samba"/>
            <nvpair id="files-instance_attributes-fstype" name="fstype" value="ext4"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="20s" timeout="40s" id="files-monitor-interval-20s"/>
            <op name="start" interval="0s" timeout="60s" id="files-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="60s" id="files-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="smb" class="lsb" type="smb">
          <operations>
            <op name="monitor" interval="60s" id="smb-monitor-interval-60s"/>
          </operations>
        </primitive>
        <primitive id="winbind" class="lsb" type="winbind">
          <operations>
            <op name="monitor" interval="60s" id="winbind-monitor-interval-60s"/>
          </operations>
        </primitive>
        <primitive id="nmb" class="lsb" type="nmb">
          <operations>
            <op name="monitor" interval="60s" id="nmb-monitor-interval-60s"/>
          </operations>
        </primitive>
        <primitive id="address" class="ocf" type="IPaddr2" provider="heartbeat">
          <instance_attributes id="address-instance_attributes">
            <nvpair id="address-instance_attributes-cidr_netmask" name="cidr_netmask" value="24"/>
            <nvpair id="address-instance_attributes-ip" name="ip" value="192.0.2.82"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="10s" timeout="20s" id="address-monitor-interval-10s"/>
            <op name="start" interval="0s" timeout="20s" id="address-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="20s" id="address-stop-interval-0s"/>
          </operations>
        </primitive>
      </group>
      <primitive id="hypervisor" class="stonith" type="fence_vmware_rest">
        <instance_attributes id="hypervisor-instance_attributes">
          <nvpair id="hypervisor-instance_attributes-ip" name="ip" value="vcenter.example.com"/>
          <nvpair id="hypervisor-instance_attributes-password" name="password" value="SECRET-vcenter"/>
          <nvpair id="hypervisor-instance_attributes-pcmk_host_map" name="pcmk_host_map" value="n1:vm1;n2:vm2;n3:vm3"/>
          <nvpair id="hypervisor-instance_attributes-username" name="username" value="cluster"/>
        </instance_attributes>
        <operations>
          <op name="monitor" interval="60s" id="hypervisor-monitor-interval-60s"/>
        </operations>
      </primitive>
    </resources>
    <constraints/>
  </configuration>
  <status/>
</cib>
