# The page in Cockpit: a package of its own, so that nobody gets Cockpit who does not want it.
install(DIRECTORY holdfast DESTINATION ${CMAKE_INSTALL_DATAROOTDIR}/cockpit COMPONENT cockpit)
install(FILES org.holdfast.cockpit.metainfo.xml DESTINATION ${CMAKE_INSTALL_DATAROOTDIR}/metainfo COMPONENT cockpit)
