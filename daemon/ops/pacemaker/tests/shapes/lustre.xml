<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="8" num_updates="0" admin_epoch="0">
  <configuration>
    <crm_config/>
    <nodes>
      <node id="1" uname="n1"/>
      <node id="2" uname="n2"/>
      <node id="3" uname="n3"/>
    </nodes>
    <resources>
      <group id="mgt-group">
        <primitive id="mgt" class="ocf" type="Lustre" provider="lustre">
          <instance_attributes id="mgt-instance_attributes">
            <nvpair id="mgt-instance_attributes-mountpoint" name="mountpoint" value="/lustre/mgt"/>
            <nvpair id="mgt-instance_attributes-target" name="target" value="/dev/mapper/mgt"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="60s" id="mgt-monitor-interval-60s"/>
          </operations>
        </primitive>
      </group>
      <group id="mdt-group">
        <primitive id="mdt" class="ocf" type="Lustre" provider="lustre">
          <instance_attributes id="mdt-instance_attributes">
            <nvpair id="mdt-instance_attributes-mountpoint" name="mountpoint" value="/lustre/mdt"/>
            <nvpair id="mdt-instance_attributes-target" name="target" value="/dev/mapper/mdt"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="60s" id="mdt-monitor-interval-60s"/>
          </operations>
        </primitive>
      </group>
      <group id="ost-group">
        <primitive id="ost" class="ocf" type="Lustre" provider="lustre">
          <instance_attributes id="ost-instance_attributes">
            <nvpair id="ost-instance_attributes-mountpoint" name="mountpoint" value="/lustre/ost"/>
            <nvpair id="ost-instance_attributes-target" name="target" value="/dev/mapper/ost"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="60s" id="ost-monitor-interval-60s"/>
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
      <primitive id="ipmi3" class="stonith" type="fence_ipmilan">
        <instance_attributes id="ipmi3-instance_attributes">
          <nvpair id="ipmi3-instance_attributes-ip" name="ip" value="198.51.100.3"/>
          <nvpair id="ipmi3-instance_attributes-lanplus" name="lanplus" value="1"/>
          <nvpair id="ipmi3-instance_attributes-password" name="password" value="SECRET-3"/>
          <nvpair id="ipmi3-instance_attributes-pcmk_host_list" name="pcmk_host_list" value="n3"/>
          <nvpair id="ipmi3-instance_attributes-username" name="username" value="admin"/>
        </instance_attributes>
        <operations>
          <op name="monitor" interval="60s" id="ipmi3-monitor-interval-60s"/>
        </operations>
      </primitive>
    </resources>
    <constraints>
      <rsc_order id="order_set_mpmpop">
        <resource_set id="order_set_mpmpop_set">
          <resource_ref id="mgt-group"/>
          <resource_ref id="mdt-group"/>
          <resource_ref id="ost-group"/>
        </resource_set>
      </rsc_order>
    </constraints>
  </configuration>
  <status/>
</cib>
