<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="8" num_updates="0" admin_epoch="0">
  <configuration>
    <crm_config/>
    <nodes>
      <node id="1" uname="n1"/>
      <node id="2" uname="n2"/>
    </nodes>
    <resources>
      <group id="gmgt">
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
      </group>
      <group id="gmdt">
        <primitive id="mdt-pool" class="ocf" type="ZFS" provider="heartbeat">
          <instance_attributes id="mdt-pool-instance_attributes">
            <nvpair id="mdt-pool-instance_attributes-pool" name="pool" value="mdt"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="5s" timeout="30s" id="mdt-pool-monitor-interval-5s"/>
            <op name="start" interval="0s" timeout="60s" id="mdt-pool-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="60s" id="mdt-pool-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="mdt" class="ocf" type="Lustre" provider="lustre">
          <instance_attributes id="mdt-instance_attributes">
            <nvpair id="mdt-instance_attributes-mountpoint" name="mountpoint" value="/lustre/mdt"/>
            <nvpair id="mdt-instance_attributes-target" name="target" value="mdt/mdt"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="20" timeout="300" id="mdt-monitor-interval-20"/>
            <op name="start" timeout="300" interval="0s" id="mdt-start-interval-0s"/>
            <op name="stop" timeout="300" interval="0s" id="mdt-stop-interval-0s"/>
          </operations>
        </primitive>
      </group>
      <clone id="lnet-clone">
        <primitive id="lnet" class="ocf" type="healthLNET" provider="lustre">
          <instance_attributes id="lnet-instance_attributes">
            <nvpair id="lnet-instance_attributes-device" name="device" value="ib0"/>
            <nvpair id="lnet-instance_attributes-host_list" name="host_list" value="192.0.2.1@o2ib"/>
            <nvpair id="lnet-instance_attributes-lctl" name="lctl" value="true"/>
            <nvpair id="lnet-instance_attributes-multiplier" name="multiplier" value="1000"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="60s" id="lnet-monitor-interval-60s"/>
          </operations>
        </primitive>
      </clone>
    </resources>
    <constraints>
      <rsc_location id="location-gmgt" rsc="gmgt">
        <rule id="location-gmgt-rule" boolean-op="or" score="-INFINITY">
          <expression id="location-gmgt-rule-expr" operation="lt" attribute="pingd" value="1"/>
          <expression id="location-gmgt-rule-expr-1" operation="not_defined" attribute="pingd"/>
        </rule>
      </rsc_location>
      <rsc_location id="location-gmdt" rsc="gmdt">
        <rule id="location-gmdt-rule" boolean-op="or" score="-INFINITY">
          <expression id="location-gmdt-rule-expr" operation="lt" attribute="pingd" value="1"/>
          <expression id="location-gmdt-rule-expr-1" operation="not_defined" attribute="pingd"/>
        </rule>
      </rsc_location>
    </constraints>
  </configuration>
  <status/>
</cib>
