# Addresses: added, refreshed and removed by netlink, probed and announced by raw sockets.
pkg_check_modules(LIBNL REQUIRED IMPORTED_TARGET libnl-3.0 libnl-route-3.0)
holdfast_library(holdfast_netaddr LIGHT DIRECTORIES . probes tcp LINK holdfast_base PkgConfig::LIBNL)
holdfast_library(holdfast_names LIGHT DIRECTORIES names LINK holdfast_netaddr)
holdfast_test(names_test DIRECTORIES names/tests LINK holdfast_names)
holdfast_test(netaddr_test DIRECTORIES tests tcp/tests LINK holdfast_netaddr)
