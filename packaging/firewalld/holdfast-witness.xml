<?xml version="1.0" encoding="utf-8"?>
<service>
  <short>Holdfast witness</short>
  <description>A file witness on a machine outside a Holdfast cluster. It uses mutual TLS.</description>
  <port protocol="tcp" port="7422"/>
</service>
