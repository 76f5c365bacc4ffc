<?xml version="1.0" encoding="utf-8"?>
<service>
  <short>eucad: traffic between hosts</short>
  <description>Peer API, gossip and WireGuard. Allow it from the cloud's hosts only.</description>
  <port protocol="tcp" port="8774-8776"/>
  <port protocol="udp" port="8775-8777"/>
  <port protocol="tcp" port="8784-8786"/>
  <port protocol="udp" port="8785-8786"/>
</service>
