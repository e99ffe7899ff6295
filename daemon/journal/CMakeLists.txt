holdfast_library(holdfast_journal DIRECTORIES . LINK holdfast_proto PkgConfig::SYSTEMD)
