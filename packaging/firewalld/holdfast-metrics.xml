<?xml version="1.0" encoding="utf-8"?>
<service>
  <short>Holdfast metrics</short>
  <description>The Prometheus exporter of a Holdfast node. It is read-only and has no authentication.</description>
  <port protocol="tcp" port="7421"/>
</service>
