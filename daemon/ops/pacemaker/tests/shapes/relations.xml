<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="20" num_updates="0" admin_epoch="0">
  <configuration>
    <crm_config/>
    <nodes>
      <node id="1" uname="n1"/>
      <node id="2" uname="n2"/>
      <node id="3" uname="n3"/>
    </nodes>
    <resources>
      <primitive id="db" class="ocf" type="Dummy" provider="heartbeat">
        <operations>
          <op name="migrate_from" interval="0s" timeout="20s" id="db-migrate_from-interval-0s"/>
          <op name="migrate_to" interval="0s" timeout="20s" id="db-migrate_to-interval-0s"/>
          <op name="monitor" interval="10s" timeout="20s" id="db-monitor-interval-10s"/>
          <op name="reload" interval="0s" timeout="20s" id="db-reload-interval-0s"/>
          <op name="start" interval="0s" timeout="20s" id="db-start-interval-0s"/>
          <op name="stop" interval="0s" timeout="20s" id="db-stop-interval-0s"/>
        </operations>
      </primitive>
      <primitive id="db-helper" class="ocf" type="Dummy" provider="heartbeat">
        <operations>
          <op name="migrate_from" interval="0s" timeout="20s" id="db-helper-migrate_from-interval-0s"/>
          <op name="migrate_to" interval="0s" timeout="20s" id="db-helper-migrate_to-interval-0s"/>
          <op name="monitor" interval="10s" timeout="20s" id="db-helper-monitor-interval-10s"/>
          <op name="reload" interval="0s" timeout="20s" id="db-helper-reload-interval-0s"/>
          <op name="start" interval="0s" timeout="20s" id="db-helper-start-interval-0s"/>
          <op name="stop" interval="0s" timeout="20s" id="db-helper-stop-interval-0s"/>
        </operations>
      </primitive>
      <primitive id="app" class="ocf" type="Dummy" provider="heartbeat">
        <operations>
          <op name="migrate_from" interval="0s" timeout="20s" id="app-migrate_from-interval-0s"/>
          <op name="migrate_to" interval="0s" timeout="20s" id="app-migrate_to-interval-0s"/>
          <op name="monitor" interval="10s" timeout="20s" id="app-monitor-interval-10s"/>
          <op name="reload" interval="0s" timeout="20s" id="app-reload-interval-0s"/>
          <op name="start" interval="0s" timeout="20s" id="app-start-interval-0s"/>
          <op name="stop" interval="0s" timeout="20s" id="app-stop-interval-0s"/>
        </operations>
      </primitive>
      <primitive id="report" class="ocf" type="Dummy" provider="heartbeat">
        <operations>
          <op name="migrate_from" interval="0s" timeout="20s" id="report-migrate_from-interval-0s"/>
          <op name="migrate_to" interval="0s" timeout="20s" id="report-migrate_to-interval-0s"/>
          <op name="monitor" interval="10s" timeout="20s" id="report-monitor-interval-10s"/>
          <op name="reload" interval="0s" timeout="20s" id="report-reload-interval-0s"/>
          <op name="start" interval="0s" timeout="20s" id="report-start-interval-0s"/>
          <op name="stop" interval="0s" timeout="20s" id="report-stop-interval-0s"/>
        </operations>
      </primitive>
      <primitive id="test" class="ocf" type="Dummy" provider="heartbeat">
        <operations>
          <op name="migrate_from" interval="0s" timeout="20s" id="test-migrate_from-interval-0s"/>
          <op name="migrate_to" interval="0s" timeout="20s" id="test-migrate_to-interval-0s"/>
          <op name="monitor" interval="10s" timeout="20s" id="test-monitor-interval-10s"/>
          <op name="reload" interval="0s" timeout="20s" id="test-reload-interval-0s"/>
          <op name="start" interval="0s" timeout="20s" id="test-start-interval-0s"/>
          <op name="stop" interval="0s" timeout="20s" id="test-stop-interval-0s"/>
        </operations>
      </primitive>
      <clone id="cache-clone">
        <primitive id="cache" class="ocf" type="Dummy" provider="heartbeat">
          <operations>
            <op name="migrate_from" interval="0s" timeout="20s" id="cache-migrate_from-interval-0s"/>
            <op name="migrate_to" interval="0s" timeout="20s" id="cache-migrate_to-interval-0s"/>
            <op name="monitor" interval="10s" timeout="20s" id="cache-monitor-interval-10s"/>
            <op name="reload" interval="0s" timeout="20s" id="cache-reload-interval-0s"/>
            <op name="start" interval="0s" timeout="20s" id="cache-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="20s" id="cache-stop-interval-0s"/>
          </operations>
        </primitive>
        <meta_attributes id="cache-clone-meta_attributes">
          <nvpair id="cache-clone-meta_attributes-interleave" name="interleave" value="true"/>
        </meta_attributes>
      </clone>
    </resources>
    <constraints>
      <rsc_colocation rsc="db-helper" with-rsc="db" score="INFINITY" id="colocation-db-helper-db-INFINITY"/>
      <rsc_order first="db" then="db-helper" first-action="start" then-action="start" id="order-db-db-helper-mandatory"/>
      <rsc_order first="db" then="app" first-action="start" then-action="start" id="order-db-app-mandatory"/>
      <rsc_colocation rsc="app" with-rsc="cache-clone" score="INFINITY" id="colocation-app-cache-clone-INFINITY"/>
      <rsc_order first="cache-clone" then="app" first-action="start" then-action="start" id="order-cache-clone-app-mandatory"/>
      <rsc_colocation rsc="report" with-rsc="db" score="INFINITY" id="colocation-report-db-INFINITY"/>
      <rsc_colocation rsc="test" with-rsc="db" score="-INFINITY" id="colocation-test-db--INFINITY"/>
      <rsc_location id="location-db-n1-100" rsc="db" node="n1" score="100"/>
      <rsc_location id="location-db-n2-50" rsc="db" node="n2" score="50"/>
      <rsc_location id="location-db-n3--INFINITY" rsc="db" node="n3" score="-INFINITY"/>
      <rsc_location id="location-report-n2--INFINITY" rsc="report" node="n2" score="-INFINITY"/>
      <rsc_location id="location-test-n3--INFINITY" rsc="test" node="n3" score="-INFINITY"/>
      <rsc_location id="location-cache-clone-n1--INFINITY" rsc="cache-clone" node="n1" score="-INFINITY"/>
    </constraints>
  </configuration>
  <status/>
</cib>
