<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="19" num_updates="0" admin_epoch="0">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="cib-bootstrap-options-priority-fencing-del" name="priority-fencing-delay" value="10s"/>
        <nvpair id="cib-bootstrap-options-node-health-strategy" name="node-health-strategy" value="only-green"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="n1"/>
      <node id="2" uname="n2"/>
    </nodes>
    <resources>
      <group id="pg">
        <primitive id="fs" class="ocf" type="Filesystem" provider="heartbeat">
          <instance_attributes id="fs-instance_attributes">
            <nvpair id="fs-instance_attributes-device" name="device" value="/dev/mapper/mpatha2"/>
            <nvpair id="fs-instance_attributes-directory" name="directory" value="/dbfp"/>
            <nvpair id="fs-instance_attributes-force_unmount" name="force_unmount" value="safe"/>
            <nvpair id="fs-instance_attributes-fstype" name="fstype" value="xfs"/>
          </instance_attributes>
          <operations>
            <op name="monitor" timeout="60s" interval="10s" on-fail="restart" id="fs-monitor-interval-10s"/>
            <op name="start" timeout="60s" on-fail="restart" interval="0s" id="fs-start-interval-0s"/>
            <op name="stop" timeout="60s" on-fail="fence" interval="0s" id="fs-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="ip" class="ocf" type="IPaddr2" provider="heartbeat">
          <instance_attributes id="ip-instance_attributes">
            <nvpair id="ip-instance_attributes-cidr_netmask" name="cidr_netmask" value="24"/>
            <nvpair id="ip-instance_attributes-ip" name="ip" value="192.0.2.88"/>
            <nvpair id="ip-instance_attributes-nic" name="nic" value="a"/>
          </instance_attributes>
          <operations>
            <op name="monitor" timeout="60s" interval="10s" on-fail="restart" id="ip-monitor-interval-10s"/>
            <op name="start" timeout="60s" on-fail="restart" interval="0s" id="ip-start-interval-0s"/>
            <op name="stop" timeout="60s" on-fail="fence" interval="0s" id="ip-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="server" class="ocf" type="pgsql" provider="heartbeat">
          <instance_attributes id="server-instance_attributes">
            <nvpair id="server-instance_attributes-pgdata" name="pgdata" value="/dbfp/data"/>
          </instance_attributes>
          <operations>
            <op name="demote" interval="0s" timeout="120s" id="server-demote-interval-0s"/>
            <op name="methods" interval="0s" timeout="5s" id="server-methods-interval-0s"/>
            <op name="monitor" timeout="60s" interval="10s" on-fail="restart" id="server-monitor-interval-10s"/>
            <op name="notify" interval="0s" timeout="90s" id="server-notify-interval-0s"/>
            <op name="promote" interval="0s" timeout="120s" id="server-promote-interval-0s"/>
            <op name="start" timeout="300s" on-fail="restart" interval="0s" id="server-start-interval-0s"/>
            <op name="stop" timeout="300s" on-fail="fence" interval="0s" id="server-stop-interval-0s"/>
          </operations>
        </primitive>
      </group>
      <clone id="ping-clone">
        <primitive id="ping" class="ocf" type="ping" provider="pacemaker">
          <instance_attributes id="ping-instance_attributes">
            <nvpair id="ping-instance_attributes-attempts" name="attempts" value="2"/>
            <nvpair id="ping-instance_attributes-debug" name="debug" value="true"/>
            <nvpair id="ping-instance_attributes-host_list" name="host_list" value="192.0.2.1"/>
            <nvpair id="ping-instance_attributes-name" name="name" value="ping-status"/>
            <nvpair id="ping-instance_attributes-timeout" name="timeout" value="2"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="10s" timeout="60s" id="ping-monitor-interval-10s"/>
            <op name="reload-agent" interval="0s" timeout="20s" id="ping-reload-agent-interval-0s"/>
            <op name="start" interval="0s" timeout="60s" id="ping-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="20s" id="ping-stop-interval-0s"/>
          </operations>
        </primitive>
      </clone>
      <clone id="disk-check-clone">
        <primitive id="disk-check" class="ocf" type="storage-mon" provider="heartbeat">
          <instance_attributes id="disk-check-instance_attributes">
            <nvpair id="disk-check-instance_attributes-drives" name="drives" value="/dev/mapper/mpatha"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="30s" timeout="120s" start-delay="0s" id="disk-check-monitor-interval-30s"/>
            <op name="start" interval="0s" timeout="10s" id="disk-check-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="120s" id="disk-check-stop-interval-0s"/>
          </operations>
        </primitive>
      </clone>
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
      <rsc_location id="location-pg-n1-200" rsc="pg" node="n1" score="200"/>
      <rsc_location id="location-pg-n2-100" rsc="pg" node="n2" score="100"/>
      <rsc_location id="location-pg" rsc="pg">
        <rule id="location-pg-rule" boolean-op="or" score="-INFINITY">
          <expression id="location-pg-rule-expr" operation="lt" attribute="ping-status" value="1"/>
          <expression id="location-pg-rule-expr-1" operation="not_defined" attribute="ping-status"/>
        </rule>
      </rsc_location>
      <rsc_colocation rsc="pg" with-rsc="ping-clone" score="INFINITY" id="colocation-pg-ping-clone-INFINITY"/>
      <rsc_order first="ping-clone" then="pg" first-action="start" then-action="start" symmetrical="false" id="order-ping-clone-pg-mandatory"/>
      <rsc_colocation rsc="pg" with-rsc="disk-check-clone" score="INFINITY" id="colocation-pg-disk-check-clone-INFINITY"/>
      <rsc_order first="disk-check-clone" then="pg" first-action="start" then-action="start" symmetrical="false" id="order-disk-check-clone-pg-mandatory"/>
      <rsc_location id="location-ipmi1-n1--INFINITY" rsc="ipmi1" node="n1" score="-INFINITY"/>
      <rsc_location id="location-ipmi2-n2--INFINITY" rsc="ipmi2" node="n2" score="-INFINITY"/>
    </constraints>
    <rsc_defaults>
      <meta_attributes id="rsc_defaults-meta_attributes">
        <nvpair id="rsc_defaults-meta_attributes-resource-stickiness" name="resource-stickiness" value="200"/>
        <nvpair id="rsc_defaults-meta_attributes-migration-threshold" name="migration-threshold" value="1"/>
      </meta_attributes>
    </rsc_defaults>
  </configuration>
  <status/>
</cib>
