holdfast_plugin(network-name SOURCES network_name.cc LINK holdfast_names)
