<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="8" num_updates="0" admin_epoch="0">
  <configuration>
    <crm_config/>
    <nodes>
      <node id="1" uname="n1"/>
      <node id="2" uname="n2"/>
    </nodes>
    <resources>
      <group id="sql">
        <primitive id="fs" class="ocf" type="Filesystem" provider="heartbeat">
          <instance_attributes id="fs-instance_attributes">
            <nvpair id="fs-instance_attributes-device" name="device" value="192.0.2.9:/sql"/>
            <nvpair id="fs-instance_attributes-directory" name="directory" value="/var/opt/mssql/data"/>
            <nvpair id="fs-instance_attributes-fstype" name="fstype" value="nfs"/>
            <nvpair id="fs-instance_attributes-options" name="options" value="nfsvers=4.2,timeo=14,intr"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="20s" timeout="40s" id="fs-monitor-interval-20s"/>
            <op name="start" interval="0s" timeout="60s" id="fs-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="60s" id="fs-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="ip" class="ocf" type="IPaddr2" provider="heartbeat">
          <instance_attributes id="ip-instance_attributes">
            <nvpair id="ip-instance_attributes-cidr_netmask" name="cidr_netmask" value="24"/>
            <nvpair id="ip-instance_attributes-ip" name="ip" value="192.0.2.86"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="10s" timeout="20s" id="ip-monitor-interval-10s"/>
            <op name="start" interval="0s" timeout="20s" id="ip-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="20s" id="ip-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="server" class="ocf" type="fci" provider="mssql">
          <operations>
            <op name="monitor" interval="10" timeout="30" id="server-monitor-interval-10"/>
          </operations>
        </primitive>
      </group>
      <primitive id="ipmi1" class="stonith" type="fence_ipmilan">
        <instance_attributes id="ipmi1-instance_attributes">
          <nvpair id="ipmi1-instance_attributes-ip" name="ip" value="198.51.100.1"/>
          <nvpair id="ipmi1-instance_attributes-lanplus" name="lanplus" value="1"/>
          <nvpair id="ipmi1-instance_attributes-password" name="password" value="SECRET-1"/>
          <nvpair id="ipmi1-instance_attributes-pcmk_host_list" name="pcmk_host_list" value="n1"/>
          <nvpair id="ipmi1-instance_attributes-username" name="username" value="admin"/>
        </instance_attributes>
        <operations>
          <op name="monitor" interval="60s" id="ipmi1-monitor-interval-60s"/>
        </operations>
      </primitive>
      <primitive id="ipmi2" class="stonith" type="fence_ipmilan">
        <instance_attributes id="ipmi2-instance_attributes">
          <nvpair id="ipmi2-instance_attributes-ip" name="ip" value="198.51.100.2"/>
          <nvpair id="ipmi2-instance_attributes-lanplus" name="lanplus" value="1"/>
          <nvpair id="ipmi2-instance_attributes-password" name="password" value="SECRET-2"/>
          <nvpair id="ipmi2-instance_attributes-pcmk_host_list" name="pcmk_host_list" value="n2"/>
          <nvpair id="ipmi2-instance_attributes-username" name="username" value="admin"/>
        </instance_attributes>
        <operations>
          <op name="monitor" interval="60s" id="ipmi2-monitor-interval-60s"/>
        </operations>
      </primitive>
    </resources>
    <constraints>
      <rsc_location id="location-ipmi1-n1--INFINITY" rsc="ipmi1" node="n1" score="-INFINITY"/>
      <rsc_location id="location-ipmi2-n2--INFINITY" rsc="ipmi2" node="n2" score="-INFINITY"/>
    </constraints>
  </configuration>
  <status/>
</cib>
