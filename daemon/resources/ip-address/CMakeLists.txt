holdfast_plugin(ip-address SOURCES ip_address.cc address_refresher.cc settings.cc LINK holdfast_netaddr)
holdfast_cleanup(holdfast_netaddr)
