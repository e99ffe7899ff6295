# The Cockpit page is a separate package, so that Holdfast does not depend on Cockpit.
install(DIRECTORY holdfast DESTINATION ${CMAKE_INSTALL_DATAROOTDIR}/cockpit COMPONENT cockpit)
install(FILES org.holdfast.cockpit.metainfo.xml DESTINATION ${CMAKE_INSTALL_DATAROOTDIR}/metainfo COMPONENT cockpit)
