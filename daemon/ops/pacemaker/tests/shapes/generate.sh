#!/usr/bin/env bash
# Generates the CIBs in this directory with pcs 0.11, which needs no running cluster. They are committed, because each call takes a second.
# Usage: generate.sh [SHAPE...]
set -euo pipefail
cd "$(dirname "$0")"

# --force allows agents and programs that this machine lacks.
add() { pcs -f "$cib" resource create "$@" --force >/dev/null; }
fence() { pcs -f "$cib" stonith create "$@" --force >/dev/null; }
constraint() { pcs -f "$cib" constraint "$@" >/dev/null; }
address() { add "$1" IPaddr2 "ip=$2" cidr_netmask=24 --group "$3"; }
files() { add "$1" Filesystem "device=$2" "directory=$3" "fstype=$4" --group "$5"; }
power_switch() { fence apc fence_apc ip=apc.example.com username=apc password=SECRET-apc 'pcmk_host_map=n1:1;n2:2;n3:3'; }
ipmi() { for n in 1 2 3; do fence "ipmi$n" fence_ipmilan "ip=198.51.100.$n" username=admin "password=SECRET-$n" lanplus=1 "pcmk_host_list=n$n"; done; }
reservations() { fence scsi fence_scsi devices=/dev/sdb 'pcmk_host_list=n1 n2 n3' meta provides=unfencing; }

shape_apache() {
  add volumes LVM-activate vgname=web vg_access_mode=system_id --group web
  files files /dev/web/data /var/www xfs web
  address address 192.0.2.80 web
  add site apache configfile=/etc/apache2/apache2.conf statusurl=http://127.0.0.1/server-status --group web
  constraint location web prefers n2=50
  power_switch
}

shape_nfs() {
  add volumes LVM-activate vgname=nas vg_access_mode=system_id --group nas
  files files /dev/nas/data /srv/nas xfs nas
  add server nfsserver nfs_shared_infodir=/srv/nas/state nfs_no_notify=true --group nas
  add export exportfs clientspec=192.0.2.0/24 options=rw,sync directory=/srv/nas/share fsid=1 --group nas
  address address 192.0.2.81 nas
  add notify nfsnotify source_host=192.0.2.81 --group nas
  power_switch
}

shape_samba() {
  files files /dev/sdb1 /srv/samba ext4 samba
  for daemon in smb winbind nmb; do add "$daemon" "lsb:$daemon" --group samba; done
  address address 192.0.2.82 samba
  fence hypervisor fence_vmware_rest ip=vcenter.example.com username=cluster password=SECRET-vcenter 'pcmk_host_map=n1:vm1;n2:vm2;n3:vm3'
}

shape_mariadb() {
  files files /dev/mapper/mpatha /var/lib/mysql ext4 maria
  address address 192.0.2.83 maria
  add server mysql datadir=/var/lib/mysql test_passwd=SECRET-mysql op start timeout=5min meta migration-threshold=2 --group maria
  constraint location maria avoids n3
}

shape_sql_server() {
  files files UUID=0b1c9d6e-7f10-4c3a-9d55-1a2b3c4d5e6f /var/opt/mssql/data xfs sql
  address address 192.0.2.84 sql
  add server ocf:mssql:fci op monitor interval=10 timeout=30 --group sql
}

shape_oracle() {
  address address 192.0.2.85 ora
  add balancer azure-lb port=62503 --group ora
  add volumes LVM volgrpname=ora exclusive=true --group ora
  files files /dev/mapper/ora-data /u02 xfs ora
  add listener oralsnr sid=orcl --group ora
  add server oracle sid=orcl monpassword=SECRET-oracle --group ora
  reservations
}

shape_postgresql() {
  files files /dev/mapper/mpatha2 /srv/pg xfs pg
  address address 192.0.2.86 pg
  add server pgsql pgdata=/srv/pg/data op monitor interval=10s timeout=60s on-fail=restart stop timeout=300s on-fail=fence --group pg
  add ping ocf:pacemaker:ping name=ping-status host_list=192.0.2.1 clone
  add disk-check storage-mon drives=/dev/mapper/mpatha clone
  pcs -f "$cib" resource defaults update resource-stickiness=200 migration-threshold=1 >/dev/null
  constraint location pg prefers n1=200 n2=100
  constraint location pg rule score=-INFINITY ping-status lt 1 or not_defined ping-status
  for clone in ping-clone disk-check-clone; do
    constraint colocation add pg with "$clone"
    constraint order "$clone" "then" pg symmetrical=false
  done
  ipmi
}

shape_db2() {
  address address 192.0.2.87 db
  files files /dev/disk/by-id/wwn-0x60014050000000000000000000000087 /db2 xfs db
  add server db2 instance=db2inst1 --group db
}

shape_sap_database() {
  address address 192.0.2.88 db
  files files LABEL=sapdb /sapdb xfs db
  add server SAPDatabase SID=HA1 DBTYPE=ADA --group db
}

shape_sap_stack() {
  add array Raid1 raidconf=/etc/cluster-mdadm.conf raiddev=/dev/md0 --group sap
  add volumes LVM volgrpname=sap --group sap
  address address 192.0.2.89 sap
  files files /dev/sap/data /usr/sap xfs sap
  add database SAPDatabase SID=HA1 DBTYPE=ADA --group sap
  add instance SAPInstance InstanceName=HA1_DVEBMGS00_sap --group sap
}

shape_sap_central_services() {
  address ascs-address 192.0.2.90 ascs
  files ascs-files /dev/sdb /usr/sap/HA1/ASCS00 xfs ascs
  add ascs-instance SAPInstance InstanceName=HA1_ASCS00_ascs meta resource-stickiness=5000 --group ascs
  address ers-address 192.0.2.91 ers
  files ers-files /dev/sdc /usr/sap/HA1/ERS10 xfs ers
  add ers-instance SAPInstance InstanceName=HA1_ERS10_ers IS_ERS=true --group ers
  constraint colocation add ers with ascs -5000
  constraint order start ascs-instance "then" stop ers-instance kind=Optional symmetrical=false
  fence sbd fence_sbd devices=/dev/sdd
}

shape_zfs() {
  add pool ZFS pool=tank --group tank
  address address 192.0.2.92 tank
  reservations
}

shape_lustre() {
  for target in mgt mdt ost; do add "$target" ocf:lustre:Lustre "target=/dev/mapper/$target" "mountpoint=/lustre/$target" --group "$target-group"; done
  constraint order set mgt-group mdt-group ost-group
  ipmi
}

# No vendor describes this shape. It has each kind of constraint between groups.
shape_relations() {
  for name in db db-helper app report test; do add "$name" ocf:heartbeat:Dummy; done
  add cache ocf:heartbeat:Dummy clone interleave=true
  constraint colocation add db-helper with db
  constraint order db "then" db-helper
  constraint order db "then" app
  constraint colocation add app with cache-clone
  constraint order cache-clone "then" app
  constraint colocation add report with db
  constraint colocation add test with db -INFINITY
  constraint location db prefers n1=100 n2=50
  constraint location db avoids n3
  constraint location report avoids n2
  constraint location test avoids n3
  constraint location cache-clone avoids n1
}

[ $# -gt 0 ] || mapfile -t shapes < <(compgen -A function shape_ | cut -d_ -f2-)
for shape in "$@" "${shapes[@]}"; do
  cib="$shape.xml"
  cibadmin --empty | sed 's,<nodes/>,<nodes><node id="1" uname="n1"/><node id="2" uname="n2"/><node id="3" uname="n3"/></nodes>,' >"$cib"
  "shape_$shape"
done
