<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="6" num_updates="0" admin_epoch="0">
  <configuration>
    <crm_config/>
    <nodes>
      <node id="1" uname="n1"/>
      <node id="2" uname="n2"/>
    </nodes>
    <resources>
      <clone id="topology-clone">
        <primitive id="topology" class="ocf" type="SAPHanaTopology" provider="suse">
          <instance_attributes id="topology-instance_attributes">
            <nvpair id="topology-instance_attributes-SID" name="SID" value="HA1"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="60s" id="topology-monitor-interval-60s"/>
          </operations>
        </primitive>
      </clone>
      <clone id="hana-clone">
        <primitive id="hana" class="ocf" type="SAPHanaController" provider="suse">
          <instance_attributes id="hana-instance_attributes">
            <nvpair id="hana-instance_attributes-SID" name="SID" value="HA1"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="60s" id="hana-monitor-interval-60s"/>
          </operations>
        </primitive>
        <meta_attributes id="hana-clone-meta_attributes">
          <nvpair id="hana-clone-meta_attributes-promotable" name="promotable" value="true"/>
        </meta_attributes>
      </clone>
      <primitive id="ip" class="ocf" type="IPaddr2" provider="heartbeat">
        <instance_attributes id="ip-instance_attributes">
          <nvpair id="ip-instance_attributes-ip" name="ip" value="192.0.2.98"/>
        </instance_attributes>
        <operations>
          <op name="monitor" interval="10s" timeout="20s" id="ip-monitor-interval-10s"/>
          <op name="start" interval="0s" timeout="20s" id="ip-start-interval-0s"/>
          <op name="stop" interval="0s" timeout="20s" id="ip-stop-interval-0s"/>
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
      <rsc_colocation rsc="ip" with-rsc="hana-clone" score="2000" rsc-role="Started" with-rsc-role="Promoted" id="colocation-ip-hana-clone-2000"/>
    </constraints>
  </configuration>
  <status/>
</cib>
