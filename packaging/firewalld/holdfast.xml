<?xml version="1.0" encoding="utf-8"?>
<service>
  <short>Holdfast cluster</short>
  <description>Heartbeats, connections and file witnesses between the nodes of a Holdfast cluster.</description>
  <port protocol="tcp" port="7420"/>
  <port protocol="udp" port="7420"/>
  <port protocol="tcp" port="7422"/>
</service>
