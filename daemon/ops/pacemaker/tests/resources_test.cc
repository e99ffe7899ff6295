#include "imported.h"
#include "ops/pacemaker/cib/values.h"

namespace holdfast::pacemaker::testing {
namespace {

TEST(Values, ABareTimeIsInSeconds) {
  for (const auto& [text, ms] : std::map<std::string, uint64_t>{{"20", 20'000},
                                                                {"20s", 20'000},
                                                                {"500ms", 500},
                                                                {"2m", 120'000},
                                                                {"2 min", 120'000},
                                                                {"1h", 3'600'000},
                                                                {"PT1M30S", 90'000},
                                                                {"P1D", 86'400'000}})
    EXPECT_EQ(parse_time_ms(text), ms) << text;
  for (const char* text : {"", "-5", "soon", "5 days", "P5"}) EXPECT_FALSE(parse_time_ms(text)) << text;
}

TEST(Resources, TimeoutsComeFromTheOperationThenTheDefaultsThenPacemaker) {
  const auto resources =
      primitive("a", "Dummy", "",
                "<operations><op name='start' timeout='90'/><op name='monitor' interval='2min'/>"
                "<op name='monitor' interval='1' enabled='false'/></operations>");
  const Imported plain(cib(resources));
  EXPECT_EQ(plain.resource("a", "StartTimeout"), "90000");
  EXPECT_EQ(plain.resource("a", "StopTimeout"), "20000");
  EXPECT_EQ(plain.resource("a", "IsAlivePollInterval"), "120000");
  EXPECT_EQ(plain.outcome("a"), "taken");
  EXPECT_EQ(Imported(cib(resources, "", "<op_defaults>" + meta("timeout=45") + "</op_defaults>"))
                .resource("a", "MonitorTimeout"),
            "45000");
  EXPECT_THAT(Imported(cib(primitive("a", "Dummy", "", ""))).item("a"), HasSubstr("never checked"));
}

Imported with_source_agent(const std::string& parameters, const std::string& address = "",
                           const std::string& more = "") {
  return Imported(cib(wrap("group", "g",
                           primitive("vip", "IPaddr2", "ip=192.0.2.80" + address) +
                               primitive("source", "IPsrcaddr", parameters, more) + dummies("app"))));
}

TEST(Resources, IPsrcaddrBecomesSourceAddress) {
  const Imported result = with_source_agent("ipaddress=192.0.2.80 cidr_netmask=24");
  EXPECT_FALSE(result.configuration.resources.contains("source"));
  EXPECT_EQ(result.resource("vip", "SourceAddress"), "1");
  EXPECT_EQ(result.resource("app", "Dependencies"), "vip");
  EXPECT_EQ(result.outcome("source"), "changed");
  EXPECT_THAT(result.unaccepted, IsEmpty());
  const Imported agent_first(cib(primitive("source", "IPsrcaddr", "ipaddress=192.0.2.80") +
                                 primitive("vip", "IPaddr2", "ip=192.0.2.80")));
  EXPECT_EQ(agent_first.resource("vip", "SourceAddress"), "1");
}

TEST(Resources, IPsrcaddrReportsItsLosses) {
  for (const std::string parameter : {"destination=10.0.0.0/8", "table=7"})
    EXPECT_EQ(with_source_agent("ipaddress=192.0.2.80 " + parameter).outcome("source"), "changed lossy");
  EXPECT_EQ(with_source_agent("ipaddress=192.0.2.80", " lvs_support=true").outcome("source"),
            "refused lossy");
  const Imported disabled = with_source_agent("ipaddress=192.0.2.80", "", meta("target-role=Stopped"));
  EXPECT_EQ(disabled.outcome("source"), "dropped lossy");
  EXPECT_EQ(disabled.resource("vip", "SourceAddress"), "");
}

TEST(Resources, ARouteBesideSourceAddressNeedsASource) {
  const std::string rest = primitive("vip", "IPaddr2", "ip=192.0.2.80") +
                           primitive("plain", "Route", "destination=10.0.0.0/8") +
                           primitive("bound", "Route", "destination=10.0.0.0/8 source=192.0.2.80");
  const Imported result(cib(rest + primitive("source", "IPsrcaddr", "ipaddress=192.0.2.80")));
  EXPECT_THAT(result.item("plain"), HasSubstr("parameter source"));
  EXPECT_EQ(result.outcome("bound"), "taken");
  EXPECT_EQ(Imported(cib(rest)).outcome("plain"), "taken");
}

TEST(Resources, IPsrcaddrStaysForAStaticAddress) {
  const Imported result = with_source_agent("ipaddress=192.0.2.7");
  EXPECT_EQ(result.resource("source", "Agent"), "ocf:heartbeat:IPsrcaddr");
  EXPECT_EQ(result.resource("vip", "SourceAddress"), "");
}

TEST(Resources, RestartPolicy) {
  const Imported result(
      cib(primitive("a", "Dummy", "", meta("migration-threshold=3 failure-timeout=10min priority=5")) +
          primitive("b", "Dummy", "",
                    "<operations><op name='monitor' interval='5' on-fail='stop'/></operations>") +
          primitive("c", "Dummy", "",
                    "<operations><op name='monitor' interval='5' on-fail='ignore'/></operations>") +
          primitive("d", "VirtualDomain", "config=/vm.xml", meta("allow-migrate=true"))));
  EXPECT_EQ(result.resource("a", "RestartThreshold"), "2");
  EXPECT_EQ(result.resource("a", "RestartPeriod"), "600000");
  EXPECT_EQ(result.group("a", "Priority"), "3000");
  EXPECT_EQ(result.resource("b", "RestartAction"), "0");
  EXPECT_THAT(result.unaccepted, ElementsAre("b", "c", "d"));
}

TEST(Resources, ReadsTheSpellingsOfSchema1) {
  const Imported result(cib(primitive("a", "Dummy", "target_role=stopped state=/run/a", "") + dummies("b") +
                                wrap("master", "ms", dummies("c")),
                            location("l", "a", "n2", "50") + order("o", "a", "b", "score='0'"),
                            properties("default_resource_stickiness=100 default-action-timeout=33s")));
  EXPECT_EQ(result.resource("a", "Parameters"), "state=/run/a");
  EXPECT_EQ(result.resource("a", "StopTimeout"), "33000");
  EXPECT_THAT(result.item("a"), HasSubstr("holdfast group online a"));
  EXPECT_EQ(result.group("a", "AutoFailbackType"), "");
  EXPECT_EQ(result.group("b", "Dependencies"), "a");
  EXPECT_THAT(result.unaccepted, ElementsAre("ms", "c"));
}

TEST(Resources, SetsGoByScoreThenPositionThenTemplateThenGroup) {
  const Imported result(
      cib("<template id='t' class='ocf' provider='heartbeat' type='anything'>" +
          values("a=template b=template c=template") + "</template>" +
          wrap("group", "g",
               values("c=group d=group") + "<primitive id='p' template='t'>" + values("a=first b=first") +
                   values("b=second") +
                   "<instance_attributes id='high' score='9'><nvpair id='pair' name='a' "
                   "value='high'/></instance_attributes></primitive>") +
          primitive("q", "anything", "",
                    "<instance_attributes id-ref='high'/><instance_attributes><nvpair id-ref='pair' "
                    "name='z'/></instance_attributes>") +
          primitive("r", "anything", "",
                    "<instance_attributes><rule/><nvpair name='a' value='b'/></instance_attributes>")));
  EXPECT_EQ(result.resource("p", "Parameters"), "a=high,b=first,c=template,d=group");
  EXPECT_EQ(result.resource("q", "Parameters"), "a=high,z=high");
  EXPECT_THAT(result.unaccepted, ElementsAre("r"));
}

TEST(Resources, RefusalsAreOneSentence) {
  const Imported result(
      cib(wrap("clone", "promotable", meta("promotable=true") + primitive("drbd", "ocf:linbit:drbd")) +
              primitive("on-drbd", "Filesystem", "device=/dev/drbd0 directory=/a fstype=ext4") +
              wrap("clone", "gfs-clone",
                   primitive("gfs", "Filesystem", "device=/dev/a/b directory=/b fstype=gfs2")) +
              primitive("dlm", "ocf:pacemaker:controld") + wrap("bundle", "bundle", "<podman image='x'/>") +
              primitive("remote", "ocf:pacemaker:remote") +
              primitive("guest", "VirtualDomain", "", meta("remote-node=g")) +
              primitive("socket", "systemd:backup.socket") + primitive("job", "upstart:job") + dummies("a"),
          order("o", "bundle", "a")));
  for (const auto& [id, word] : std::map<std::string, std::string>{{"promotable", "promotable"},
                                                                   {"drbd", "DRBD"},
                                                                   {"on-drbd", "DRBD"},
                                                                   {"gfs", "cluster file"},
                                                                   {"dlm", "cluster file"},
                                                                   {"bundle", "bundles"},
                                                                   {"remote", "remote nodes"},
                                                                   {"guest", "guest nodes"},
                                                                   {"socket", "service"},
                                                                   {"job", "upstart"}}) {
    EXPECT_EQ(result.outcome(id), "refused lossy") << id;
    EXPECT_THAT(result.item(id), ::testing::AllOf(HasSubstr(word), Not(HasSubstr(". "))));
  }
  EXPECT_EQ(result.outcome("o"), "dropped lossy");
  EXPECT_THAT(result.groups, ElementsAre("a"));
}

TEST(Resources, Addresses) {
  const Imported result(cib(primitive("a", "IPaddr", "ip=192.0.2.7 netmask=255.255.255.0 nic=eth0") +
                            primitive("same", "IPaddr2", "ip=192.0.2.7") +
                            primitive("label", "IPaddr2", "ip=192.0.2.8 iflabel=web") +
                            primitive("lvs", "IPaddr2", "ip=192.0.2.9 lvs_support=true") +
                            primitive("six", "IPv6addr", "ipv6addr=2001:db8::7 cidr_netmask=64")));
  EXPECT_EQ(result.resource("a", "SubnetMask"), "255.255.255.0");
  EXPECT_EQ(result.resource("a", "Network"), "eth0");
  EXPECT_EQ(result.resource("lvs", "Type"), "ocf-agent");
  EXPECT_EQ(result.resource("six", "PrefixLength"), "64");
  EXPECT_THAT(result.unaccepted, ElementsAre("same", "label"));
}

TEST(Resources, NamesAreMadeValidAndDistinct) {
  const Imported result(cib(dummies("web Web " + std::string(100, 'x') + " " + std::string(101, 'x'))));
  EXPECT_EQ(result.configuration.resources.size(), 4U);
  EXPECT_THAT(result.item("Web"), HasSubstr("renamed to Web-2"));
}

TEST(Resources, ASecretInAFileBecomesAGap) {
  EXPECT_THAT(Imported(cib(primitive("a", "mysql", "test_passwd=lrm://"))).gaps,
              ElementsAre("resources.a.Parameters"));
}

TEST(Storage, FindsAWholeStack) {
  FakeStorage host;
  host.layers = {{"UUID=f00", {Layer::Kind::volume_group, "vg"}},
                 {"/dev/mapper/vault", {Layer::Kind::luks, "vault"}},
                 {"/dev/md/data", {Layer::Kind::array, "/dev/md127"}},
                 {"/dev/md127", {Layer::Kind::array, "/dev/md127"}}};
  host.contents = {{"vg", {{"/dev/mapper/vault"}}}, {"/dev/md/data", {{"naa.1", "naa.2"}, "shop", true}}};
  const std::string xml =
      cib(primitive("md", "Raid1", "raiddev=/dev/md/data") +
          primitive("crypt", "crypt", "crypt_dev=vault encrypted_dev=/dev/md127 key_file=/k") +
          primitive("lvm", "LVM", "volgrpname=vg") +
          primitive("fs", "Filesystem", "device=-Uf00 directory=/srv fstype=ext3"));
  const Imported result(xml, {}, host);
  EXPECT_THAT(result.groups, ElementsAre("md"));
  EXPECT_THAT(result.gaps, IsEmpty());
  EXPECT_EQ(result.resource("md", "ArrayName"), "shop");
  EXPECT_EQ(result.resource("crypt", "Dependencies"), "md");
  EXPECT_EQ(result.resource("lvm", "Dependencies"), "crypt");
  EXPECT_EQ(result.resource("fs", "Dependencies"), "lvm");
  EXPECT_EQ(result.resource("fs", "FileSystemType"), "");

  host.contents["/dev/md/data"].is_mirror = false;
  EXPECT_EQ(Imported(xml, {}, host).outcome("md"), "refused lossy");
}

TEST(Storage, UnknownDisksAreGaps) {
  const Imported result(cib(primitive("md", "Raid1", "raiddev=/dev/md0") +
                            primitive("fs", "Filesystem", "device=/dev/vg/lv directory=/srv")));
  EXPECT_THAT(result.gaps, ElementsAre("resources.md-disk.Device", "resources.md-disk-2.Device",
                                       "resources.fs-volumes-disk.Device"));
}

TEST(Storage, PartitionsOfOneDiskShareAGroup) {
  const Imported result(cib(primitive("a", "Filesystem", "device=/dev/sdb1 directory=/a") +
                                primitive("b", "Filesystem", "device=/dev/sdb2 directory=/b"),
                            colocation("c", "a", "b", "-INFINITY")),
                        {.disks = {{"a", {"naa.1"}}, {"b", {"naa.1"}}}});
  EXPECT_EQ(result.resource("b", "Dependencies"), "a-disk");
  EXPECT_EQ(result.resource("b", "Device"), "/dev/disk/by-id/wwn-0x1-part2");
  EXPECT_THAT(result.unaccepted, ElementsAre("c"));
}

TEST(Storage, EachVolumeGroupIsOneResourceOnItsOwnDisks) {
  const Imported result(
      cib(wrap("group", "g",
               primitive("raw", "LVM", "volgrpname=raw") +
                   primitive("lv1", "LVM-activate", "vgname=my-vg lvname=a") +
                   primitive("lv2", "LVM-activate", "vgname=my-vg lvname=b") +
                   primitive("fs", "Filesystem", "device=/dev/mapper/my--vg-b directory=/b") +
                   dummies("db"))),
      {.disks = {{"raw", {"naa.1"}}, {"lv1", {"naa.2"}}}});
  EXPECT_EQ(result.outcome("lv2"), "dropped");
  EXPECT_EQ(result.resource("lv1", "Dependencies"), "lv1-disk");
  EXPECT_EQ(result.resource("fs", "Dependencies"), "lv1");
  EXPECT_EQ(result.resource("db", "Dependencies"), "raw,fs");
}

std::string ipmi(const std::string& id, const std::string& more) {
  return primitive(id, "stonith:fence_ipmilan", "ip=" + id + more);
}

TEST(Fencing, AnAgentThatBlocksASwitchPortIsNotTaken) {
  const Imported result(
      cib(dummies("app") + primitive("switch", "stonith:fence_brocade", "ip=a pcmk_host_map=n1:1")));
  EXPECT_EQ(result.cluster("FenceAgents"), "");
}

TEST(Fencing, UnguardedDataAwaitsTheResetIfPacemakerFenced) {
  const auto resources =
      wrap("clone", "mounts", primitive("nfs", "Filesystem", "device=nas:/a directory=/a fstype=nfs")) +
      dummies("app other") + ipmi("bmc", " pcmk_host_list=n1");
  const Imported result(cib(resources, colocation("c", "app", "mounts")));
  EXPECT_EQ(result.group("app", "AwaitReset"), "1");
  EXPECT_EQ(result.group("other", "AwaitReset"), "");
  for (const char* disabled : {"stonith-enabled=false", "fencing-enabled=false"}) {
    const Imported without(cib(resources, colocation("c", "app", "mounts"), properties(disabled)));
    EXPECT_EQ(without.group("app", "AwaitReset"), "");
    EXPECT_EQ(without.cluster("FenceAgents"), "");
  }
}

TEST(Fencing, NeverUsesADeviceThatCouldConfirmAFalsePowerOff) {
  const Imported result(
      cib(ipmi("any", "") + ipmi("left", " pcmk_host_list=n1") + ipmi("right", " pcmk_host_list=n1") +
              ipmi("backup", " pcmk_host_list=n2") + ipmi("main", " pcmk_host_list=n2 action=reboot") +
              primitive("old", "stonith:external/ipmi", "hostname=n3 ipaddr=old passwd=x interface=lanplus"),
          "",
          "<fencing-topology><fencing-level id='both' target='n1' index='1' devices='left,right'/>"
          "<fencing-level id='second' target='n2' index='2' devices='backup'/>"
          "<fencing-level id='first' target-pattern='^n2' index='1' devices='main'/></fencing-topology>"));
  EXPECT_EQ(result.cluster("FenceOptions"), "n2:ip=main,n3:ip=old,n3:lanplus=1");
  EXPECT_EQ(result.cluster("FenceSecrets"), "n3:password=x");
  EXPECT_THAT(result.unaccepted, ElementsAre("any", "left", "right", "backup", "both"));
}

}  // namespace
}  // namespace holdfast::pacemaker::testing
