<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="4" num_updates="0" admin_epoch="0">
  <configuration>
    <crm_config/>
    <nodes>
      <node id="1" uname="n1"/>
      <node id="2" uname="n2"/>
    </nodes>
    <resources>
      <clone id="pg-clone">
        <primitive id="pg" class="ocf" type="pgsqlms" provider="heartbeat">
          <instance_attributes id="pg-instance_attributes">
            <nvpair id="pg-instance_attributes-pgdata" name="pgdata" value="/var/lib/pg"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="60s" id="pg-monitor-interval-60s"/>
          </operations>
        </primitive>
        <meta_attributes id="pg-clone-meta_attributes">
          <nvpair id="pg-clone-meta_attributes-notify" name="notify" value="true"/>
          <nvpair id="pg-clone-meta_attributes-promotable" name="promotable" value="true"/>
        </meta_attributes>
      </clone>
      <primitive id="ip" class="ocf" type="IPaddr2" provider="heartbeat">
        <instance_attributes id="ip-instance_attributes">
          <nvpair id="ip-instance_attributes-ip" name="ip" value="192.0.2.100"/>
        </instance_attributes>
        <operations>
          <op name="monitor" interval="10s" timeout="20s" id="ip-monitor-interval-10s"/>
          <op name="start" interval="0s" timeout="20s" id="ip-start-interval-0s"/>
          <op name="stop" interval="0s" timeout="20s" id="ip-stop-interval-0s"/>
        </operations>
      </primitive>
    </resources>
    <constraints>
      <rsc_colocation rsc="ip" with-rsc="pg-clone" score="INFINITY" rsc-role="Started" with-rsc-role="Promoted" id="colocation-ip-pg-clone-INFINITY"/>
    </constraints>
  </configuration>
  <status/>
</cib>
