#!/usr/bin/env bash
# Generates the CIBs in this directory with pcs 0.11. They are two-node clusters from vendors' guides, with invented names and values.
# Usage: generate.sh [RECIPE...]
# shellcheck disable=SC2046,SC2086  # No value contains a space.
set -euo pipefail
cd "$(dirname "$0")"

p() { pcs -f "$cib" "$@" >/dev/null; }
add() { p resource create "$@" --force; }
fence() { p stonith create "$@" --force; }
c() { p constraint "$@"; }
ip() { add "$1" IPaddr2 "ip=192.0.2.$2" cidr_netmask=24 "${@:4}" --group "$3"; }
fs() { add "$1" Filesystem "device=$2" "directory=$3" "fstype=$4" "${@:6}" --group "$5"; }
apc() { fence apc fence_apc_snmp ipaddr=apc.example.com 'pcmk_host_map=n1:1;n2:2' login=apc passwd=SECRET-apc; }
xvm() { fence xvm fence_xvm 'pcmk_host_map=n1:vm1;n2:vm2' key_file=/etc/cluster/fence_xvm.key; }
sbd() { fence sbd fence_sbd devices=/dev/sdz pcmk_delay_max=30; }
scsi() { fence scsi fence_scsi devices=/dev/sdb 'pcmk_host_list=n1 n2' pcmk_monitor_action=metadata meta provides=unfencing; }
ipmi() { for n in 1 2; do fence ipmi$n fence_ipmilan ip=198.51.100.$n username=admin password=SECRET-$n lanplus=1 pcmk_host_list=n$n; c location ipmi$n avoids n$n; done; }
with() { c colocation add "$1" with "$2"; c order "$2" "then" "$1"; }
sap_defaults() { p resource defaults update resource-stickiness=1 migration-threshold=3; p resource op defaults update timeout=600 record-pending=true; }
sap_pair() { c colocation add ers with ascs -5000; c order start ascs-sap "then" stop ers-sap kind=Optional symmetrical=false; sbd; }
lustre() { add "$1" ocf:lustre:Lustre "target=$2" "mountpoint=/lustre/$1" op monitor interval=20 timeout=300 start timeout=300 stop timeout=300 "${@:3}"; }

recipe_rhel_apache() { add vg LVM-activate vgname=web vg_access_mode=system_id --group web; fs fs /dev/web/data /var/www xfs web; ip ip 80 web
  add site apache configfile=/etc/httpd/conf/httpd.conf statusurl=http://127.0.0.1/server-status --group web; apc; }
recipe_rhel_nfs() { add vg LVM-activate vgname=nas vg_access_mode=system_id --group nas; fs fs /dev/nas/data /share xfs nas
  add server nfsserver nfs_shared_infodir=/share/info nfs_no_notify=true --group nas
  for e in 0:exports 1:exports/a 2:exports/b; do add "export${e%:*}" exportfs clientspec=192.0.2.0/255.255.255.0 options=rw,sync,no_root_squash "directory=/share/${e#*:}" "fsid=${e%:*}" --group nas; done
  ip ip 81 nas; add notify nfsnotify source_host=192.0.2.81 --group nas; apc; }
recipe_samba() { fs fs /dev/sdb1 /srv/samba ext4 samba options=acl,user_xattr; for d in smb winbind nmb; do add $d lsb:$d op monitor interval=30s --group samba; done; ip ip 82 samba; xvm; }
recipe_mariadb() { fs fs /dev/sdb /var/lib/mysql ext4 db; ip ip 83 db; add server mysql enable_creation=1 op start timeout=120s stop timeout=120s --group db; }
recipe_nfs_clvmd() { add dlm ocf:pacemaker:controld op monitor interval=30s on-fail=fence clone interleave=true ordered=true
  add clvmd clvm op monitor interval=30s on-fail=fence clone interleave=true ordered=true; with clvmd-clone dlm-clone
  add vg LVM volgrpname=nas exclusive=true --group nas; fs fs /dev/nas/data /share ext4 nas; add server nfsserver nfs_shared_infodir=/share/info nfs_no_notify=true --group nas
  add export exportfs 'clientspec=*' options=rw,sync directory=/share/exports fsid=0 --group nas; ip ip 84 nas; add notify nfsnotify source_host=192.0.2.84 --group nas; with nas clvmd-clone; xvm; }
recipe_nfs_active_active() { add server nfsserver --group nfs; add root exportfs 'clientspec=*' options=rw directory=/exports fsid=0 --group nfs; p resource clone nfs interleave=true
  for n in 1 2; do fs fs$n /dev/sd$(tr 12 bc <<<$n) /exports/$n ext4 disk$n; add export$n exportfs 'clientspec=*' options=rw directory=/exports/$n fsid=$n --group share$n; ip ip$n 9$n share$n
    c order disk$n "then" nfs-clone; c colocation add disk$n with nfs-clone; with share$n disk$n; c order nfs-clone "then" share$n; done; }
recipe_samba_ctdb() { add dlm ocf:pacemaker:controld clone; add fs Filesystem device=/dev/sdb directory=/srv fstype=gfs2 clone; add ctdb CTDB ctdb_recovery_lock=/srv/lock clone; add smb systemd:smb clone
  with fs-clone dlm-clone; with ctdb-clone fs-clone; with smb-clone ctdb-clone; xvm; }
recipe_sql_iscsi() { fs fs /dev/FCI/data /var/opt/mssql/data xfs sql; ip ip 85 sql nic=a; add server ocf:mssql:fci op monitor interval=10 timeout=30 meta failure-timeout=60s --group sql; p resource op defaults update timeout=60s; }
recipe_sql_nfs() { fs fs 192.0.2.9:/sql /var/opt/mssql/data nfs sql options=nfsvers=4.2,timeo=14,intr; ip ip 86 sql; add server ocf:mssql:fci op monitor interval=10 timeout=30 --group sql; ipmi; }
recipe_oracle() { ip ip 87 ora; add lb azure-lb port=62503 --group ora; add vg LVM volgrpname=ora exclusive=true --group ora; fs fs /dev/ora/data /u02 xfs ora
  add listener oralsnr sid=orcl --group ora; add server oracle sid=orcl monuser=mon monpassword=SECRET-oracle --group ora; scsi; }
recipe_postgresql_japan() { ops=(op start timeout=60s on-fail=restart monitor timeout=60s interval=10s on-fail=restart stop timeout=60s on-fail=fence)
  fs fs /dev/mapper/mpatha2 /dbfp xfs pg force_unmount=safe "${ops[@]}"; ip ip 88 pg nic=a "${ops[@]}"
  add server pgsql pgdata=/dbfp/data op start timeout=300s on-fail=restart monitor timeout=60s interval=10s on-fail=restart stop timeout=300s on-fail=fence --group pg
  add ping ocf:pacemaker:ping name=ping-status host_list=192.0.2.1 attempts=2 timeout=2 debug=true clone; add disk-check storage-mon drives=/dev/mapper/mpatha clone
  p resource defaults update resource-stickiness=200 migration-threshold=1; p property set priority-fencing-delay=10s node-health-strategy=only-green
  c location pg prefers n1=200 n2=100; c location pg rule score=-INFINITY ping-status lt 1 or not_defined ping-status
  for k in ping-clone disk-check-clone; do c colocation add pg with $k; c order $k "then" pg symmetrical=false; done; ipmi; }
recipe_db2() { ip ip 89 db; fs fs /dev/sdb /db2 xfs db; add server db2 instance=db2inst1 --group db; }
recipe_lamp() { fs fs /dev/sdb /srv xfs web; add db mysql datadir=/srv/mysql test_table=mysql.user test_passwd=SECRET-mysql --group web; ip ip 90 web; add site apache --group web; }
recipe_sap_db() { ip ip 93 db; fs fs /dev/sdb /sapdb xfs db; add server SAPDatabase SID=HA1 DBTYPE=ADA op start timeout=1800 stop timeout=1800 monitor interval=120 timeout=60 start-delay=180 --group db; }
recipe_sap_stack() { add md Raid1 raidconf=/etc/cluster-mdadm.conf raiddev=/dev/md0 --group sap; add vg LVM volgrpname=sap --group sap; ip ip 94 sap; fs fs /dev/sap/data /usr/sap xfs sap
  add db SAPDatabase SID=HA1 DBTYPE=ADA --group sap; add ci SAPInstance InstanceName=HA1_DVEBMGS00_sap --group sap; }
recipe_zfs() { add pool ZFS pool=tank 'importargs=-d /dev/mapper/' op start timeout=90 stop timeout=90 --group tank; ip ip 95 tank; p resource defaults update resource-stickiness=100; scsi; }
recipe_lustre() { for t in mgt mdt ost; do lustre $t /dev/mapper/$t; done; c order mgt "then" mdt kind=Optional; c order mdt "then" ost kind=Optional; ipmi; }
recipe_lustre_zfs() { for t in mgt ost; do add $t-pool ZFS pool=$t; lustre $t $t/$t; with $t $t-pool; done; c order mgt "then" ost-pool kind=Optional; ipmi; }
recipe_lustre_lnet() { for t in mgt mdt; do add $t-pool ZFS pool=$t --group g$t; lustre $t $t/$t --group g$t; c location g$t rule score=-INFINITY pingd lt 1 or not_defined pingd; done
  add lnet ocf:lustre:healthLNET lctl=true multiplier=1000 device=ib0 host_list=192.0.2.1@o2ib clone; }
sap_groups() { for g in ascs:96:b ers:97:c; do IFS=: read -r n a d <<<"$g"; ip $n-ip $a $n; "$1" $n $d; done; }
sap_fs() { fs $1-fs /dev/sd$2 /usr/sap/HA1/$1 xfs $1; }
sap_srv() { add $1-srv ocf:suse:SAPStartSrv InstanceName=HA1_$1 --group $1; }
recipe_sap_ensa1() { sap_defaults; sap_groups sap_fs
  add ascs-sap SAPInstance InstanceName=HA1_ASCS00_a op monitor interval=11 timeout=60 on-fail=restart meta resource-stickiness=5000 failure-timeout=60 migration-threshold=1 priority=10 --group ascs
  add ers-sap SAPInstance InstanceName=HA1_ERS10_e IS_ERS=true op monitor interval=11 timeout=60 on-fail=restart meta priority=1000 --group ers
  c location ascs-sap rule score=2000 runs_ers_HA1 eq 1; sap_pair; }
sap_ensa2() { add ascs-sap SAPInstance InstanceName=HA1_ASCS00_a op monitor interval=11 timeout=60 on-fail=restart meta resource-stickiness=5000 --group ascs
  add ers-sap SAPInstance InstanceName=HA1_ERS10_e IS_ERS=true op monitor interval=11 timeout=60 on-fail=restart --group ers; sap_pair; }
recipe_sap_ensa2() { sap_defaults; sap_groups sap_fs; sap_ensa2; }
recipe_sap_simple_mount() { sap_defaults; sap_groups sap_srv; sap_ensa2; }
recipe_sap_hana() { add topology ocf:suse:SAPHanaTopology SID=HA1 clone; add hana ocf:suse:SAPHanaController SID=HA1 promotable; add ip IPaddr2 ip=192.0.2.98; c colocation add ip with Promoted hana-clone 2000; sbd; }
drbd() { add drbd ocf:linbit:drbd drbd_resource=r0 promotable notify=true; c colocation add "$1" with Promoted drbd-clone; c order promote drbd-clone "then" start "$1"; }
suse_nfs() { fs state "$1" /var/lib/nfs ext4 nfs; fs share "$2" /srv/nfs/share ext4 nfs; add server nfsserver nfs_server_scope=SUSE nfs_shared_infodir=/var/lib/nfs --group nfs
  add export exportfs directory=/srv/nfs/share options=rw,mountpoint clientspec=192.0.2.0/24 fsid=101 op monitor interval=30s timeout=90s --group nfs; add ip IPaddr2 ip=192.0.2.99 --group nfs
  p resource defaults update resource-stickiness=200; sbd; }
recipe_suse_nfs_drbd() { suse_nfs /dev/drbd0 /dev/drbd1; drbd nfs; }
recipe_suse_machines() { add dlm ocf:pacemaker:controld --group base; fs fs /dev/sdb /vm ocfs2 base; p resource clone base; add vm VirtualDomain config=/vm/a.xml meta allow-migrate=true; with vm base-clone; sbd; }
recipe_suse_samba() { add dlm ocf:pacemaker:controld --group base; fs fs /dev/sdb /srv gfs2 base; p resource clone base; add ctdb CTDB ctdb_recovery_lock=/srv/lock --group smb; add smbd systemd:smb --group smb; p resource clone smb; with smb-clone base-clone; sbd; }
recipe_paf() { add pg ocf:heartbeat:pgsqlms pgdata=/var/lib/pg promotable notify=true; add ip IPaddr2 ip=192.0.2.100; c colocation add ip with Promoted pg-clone; }
recipe_from_scratch() { add fs Filesystem device=/dev/drbd1 directory=/var/www fstype=xfs; add site apache; add ip IPaddr2 ip=192.0.2.101 cidr_netmask=32; with site ip; with site fs; drbd fs; ipmi; }

[ $# -gt 0 ] || set -- $(compgen -A function recipe_ | cut -d_ -f2-)
for recipe; do
  cib=$recipe.xml
  cibadmin --empty | sed 's,<nodes/>,<nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes>,' >"$cib"
  "recipe_$recipe"
done
