# Adapters: what turns the core's orders into I/O and completions into events. One folder each.
foreach(part transport quorum_disk monitor_link api_socket replica journal_exchange file_keeper)
  add_subdirectory(${part})
endforeach()
