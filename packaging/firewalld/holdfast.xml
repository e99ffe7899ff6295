<?xml version="1.0" encoding="utf-8"?>
<service>
  <short>Holdfast cluster</short>
  <description>Heartbeats and connections between the nodes of a Holdfast cluster.</description>
  <port protocol="tcp" port="7420"/>n  <port protocol="udp" port="7420"/>
</service>
