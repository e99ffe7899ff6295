foreach(part proto config pki model core storage journal client resources monitor ops check service main
        frontends/alerts frontends/cli frontends/dbus frontends/metrics frontends/cockpit)
  add_subdirectory(${part})
endforeach()
