#!/bin/sh
# The service of the life test: service.sh LOG NAME START-SECONDS STOP-SECONDS
# Appends "EVENT NAME NODE PID" to LOG. Fails to start while /srv/broken/NAME exists on its node.
log=$1 name=$2 start_seconds=$3 stop_seconds=$4
read -r node </srv/node
report() { echo "$1 $name $node $$" >>"$log"; }

if [ -e "/srv/broken/$name" ]; then
  report failed
  exit 1
fi
trap 'report stopping; sleep "$stop_seconds"; report stopped; exit 0' TERM
report starting
sleep "$start_seconds"
report started
LIFE_SERVICE=$name sleep 1000000 &
systemd-notify --ready
wait $!
