<?xml version="1.0" encoding="utf-8"?>
<service>
  <short>Holdfast web service</short>
  <description>Health checks, metrics, API and web console of a Holdfast node.</description>
  <port protocol="tcp" port="5411-5412"/>
</service>
