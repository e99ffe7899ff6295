<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="14" num_updates="0" admin_epoch="0">
  <configuration>
    <crm_config/>
    <nodes>
      <node id="1" uname="n1"/>
      <node id="2" uname="n2"/>
    </nodes>
    <resources>
      <primitive id="mgt-pool" class="ocf" type="ZFS" provider="heartbeat">
        <instance_attributes id="mgt-pool-instance_attributes">
          <nvpair id="mgt-pool-instance_attributes-pool" name="pool" value="mgt"/>
        </instance_attributes>
        <operations>
          <op name="monitor" interval="5s" timeout="30s" id="mgt-pool-monitor-interval-5s"/>
          <op name="start" interval="0s" timeout="60s" id="mgt-pool-start-interval-0s"/>
          <op name="stop" interval="0s" timeout="60s" id="mgt-pool-stop-interval-0s"/>
        </operations>
      </primitive>
      <primitive id="mgt" class="ocf" type="Lustre" provider="lustre">
        <instance_attributes id="mgt-instance_attributes">
          <nvpair id="mgt-instance_attributes-mountpoint" name="mountpoint" value="/lustre/mgt"/>
          <nvpair id="mgt-instance_attributes-target" name="target" value="mgt/mgt"/>
        </instance_attributes>
        <operations>
          <op name="monitor" interval="20" timeout="300" id="mgt-monitor-interval-20"/>
          <op name="start" timeout="300" interval="0s" id="mgt-start-interval-0s"/>
          <op name="stop" timeout="300" interval="0s" id="mgt-stop-interval-0s"/>
        </operations>
      </primitive>
      <primitive id="ost-pool" class="ocf" type="ZFS" provider="heartbeat">
        <instance_attributes id="ost-pool-instance_attributes">
          <nvpair id="ost-pool-instance_attributes-pool" name="pool" value="ost"/>
        </instance_attributes>
        <operations>
          <op name="monitor" interval="5s" timeout="30s" id="ost-pool-monitor-interval-5s"/>
          <op name="start" interval="0s" timeout="60s" id="ost-pool-start-interval-0s"/>
          <op name="stop" interval="0s" timeout="60s" id="ost-pool-stop-interval-0s"/>
        </operations>
      </primitive>
      <primitive id="ost" class="ocf" type="Lustre" provider="lustre">
        <instance_attributes id="ost-instance_attributes">
          <nvpair id="ost-instance_attributes-mountpoint" name="mountpoint" value="/lustre/ost"/>
          <nvpair id="ost-instance_attributes-target" name="target" value="ost/ost"/>
        </instance_attributes>
        <operations>
          <op name="monitor" interval="20" timeout="300" id="ost-monitor-interval-20"/>
          <op name="start" timeout="300" interval="0s" id="ost-start-interval-0s"/>
          <op name="stop" timeout="300" interval="0s" id="ost-stop-interval-0s"/>
        </operations>
      </primitive>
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
      <rsc_colocation rsc="mgt" with-rsc="mgt-pool" score="INFINITY" id="colocation-mgt-mgt-pool-INFINITY"/>
      <rsc_order first="mgt-pool" then="mgt" first-action="start" then-action="start" id="order-mgt-pool-mgt-mandatory"/>
      <rsc_colocation rsc="ost" with-rsc="ost-pool" score="INFINITY" id="colocation-ost-ost-pool-INFINITY"/>
      <rsc_order first="ost-pool" then="ost" first-action="start" then-action="start" id="order-ost-pool-ost-mandatory"/>
      <rsc_order first="mgt" then="ost-pool" kind="Optional" first-action="start" then-action="start" id="order-mgt-ost-pool-Optional"/>
      <rsc_location id="location-ipmi1-n1--INFINITY" rsc="ipmi1" node="n1" score="-INFINITY"/>
      <rsc_location id="location-ipmi2-n2--INFINITY" rsc="ipmi2" node="n2" score="-INFINITY"/>
    </constraints>
  </configuration>
  <status/>
</cib>
