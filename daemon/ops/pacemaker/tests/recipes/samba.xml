<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="7" num_updates="0" admin_epoch="0">
  <configuration>
    <crm_config/>
    <nodes>
      <node id="1" uname="n1"/>
      <node id="2" uname="n2"/>
    </nodes>
    <resources>
      <group id="samba">
        <primitive id="fs" class="ocf" type="Filesystem" provider="heartbeat">
          <instance_attributes id="fs-instance_attributes">
            <nvpair id="fs-instance_attributes-device" name="device" value="/dev/sdb1"/>
            <nvpair id="fs-instance_attributes-directory" name="directory" value="/srv/samba"/>
            <nvpair id="fs-instance_attributes-fstype" name="fstype" value="ext4"/>
            <nvpair id="fs-instance_attributes-options" name="options" value="acl,user_xattr"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="20s" timeout="40s" id="fs-monitor-interval-20s"/>
            <op name="start" interval="0s" timeout="60s" id="fs-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="60s" id="fs-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="smb" class="lsb" type="smb">
          <operations>
            <op name="monitor" interval="30s" id="smb-monitor-interval-30s"/>
          </operations>
        </primitive>
        <primitive id="winbind" class="lsb" type="winbind">
          <operations>
            <op name="monitor" interval="30s" id="winbind-monitor-interval-30s"/>
          </operations>
        </primitive>
        <primitive id="nmb" class="lsb" type="nmb">
          <operations>
            <op name="monitor" interval="30s" id="nmb-monitor-interval-30s"/>
          </operations>
        </primitive>
        <primitive id="ip" class="ocf" type="IPaddr2" provider="heartbeat">
          <instance_attributes id="ip-instance_attributes">
            <nvpair id="ip-instance_attributes-cidr_netmask" name="cidr_netmask" value="24"/>
            <nvpair id="ip-instance_attributes-ip" name="ip" value="192.0.2.82"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="10s" timeout="20s" id="ip-monitor-interval-10s"/>
            <op name="start" interval="0s" timeout="20s" id="ip-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="20s" id="ip-stop-interval-0s"/>
          </operations>
        </primitive>
      </group>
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
    <constraints/>
  </configuration>
  <status/>
</cib>
