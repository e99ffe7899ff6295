holdfast_plugin(luks SOURCES key.cc luks.cc LINK holdfast_volumes holdfast_storage)
holdfast_cleanup(holdfast_volumes)
