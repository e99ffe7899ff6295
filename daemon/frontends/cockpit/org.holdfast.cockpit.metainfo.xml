<?xml version="1.0" encoding="UTF-8"?>
<component type="addon">
  <id>org.holdfast.cockpit</id>
  <metadata_license>CC0-1.0</metadata_license>
  <name>Holdfast cluster</name>
  <summary>Look after a Holdfast failover cluster</summary>
  <description>
    <p>Shows nodes, groups and the quorum of a Holdfast cluster and why they are as they are. Moves groups and drains nodes after showing what would come of it, draws how a failover went, and leads the configuration back to how it was.</p>
  </description>
  <extends>org.cockpit_project.cockpit</extends>
  <launchable type="cockpit-manifest">holdfast</launchable>
</component>
