package deploy

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"testing/fstest"

	"al.essio.dev/pkg/shellescape"

	"eucad/api/admin"
	"eucad/hyper/selinux"
	"eucad/store/base/textfile"
)

var site = admin.Cloud{
	Terms: admin.Terms{FrontEnd: "front", Address: "0.0.0.0:8774", CA: []byte("ca"),
		PublicRange: netip.MustParsePrefix("192.0.2.0/24")},
	Hosts: []admin.Host{{Name: "a1", Zone: "a", Node: true}, {Name: "a2", Zone: "a"}, {Name: "a3", Zone: "a"},
		{Name: "b1", Zone: "b"}, {Name: "front", Zone: "b", Head: true, Address: "10.9.0.1:8774"},
		{Name: "ha", Zone: "a", Head: true, Address: "10.9.0.2:8774"}},
}

// What the lab's servers can't be: they share this machine's clock, CPU and distribution.
func TestChecks(t *testing.T) {
	const good = "system=debian release=12 systemd=yes arch=x86_64 format=deb name=new free=9999 join=x:1 mtu=1500 "
	for has, says := range map[string]string{
		"":                                     "<nil>",
		"system=rocky like=rhel release=9.4":   "<nil>",
		"system=alpine release=3.20":           "system: alpine 3.20",
		"system=ubuntu like=debian release=20": "system: ubuntu 20",
		"clock=1000":                           "its clock differs",
		"arch=aarch64":                         "it needs eucad's .deb for aarch64\nits CPU is aarch64",
		"name=localhost.localdomain":           "not a valid host name",
		"name=a1":                              "another host has the name a1",
		"name=a1 ca=Y2E= version=0.1.0":        "<nil>",
		"name=b1 ca=Y2E=":                      "a different role or zone",
		"name=twin":                            "also used by other",
		"frontend=yes":                         "front end of another cloud",
		"join=":                                "cannot reach 10.9.0.2:8774 or where ssh comes from:8774",
		"routes=192.0.2.0/25":                  "public address range",
		"selinux=0":                            "<nil>",
		"selinux=1":                            "SELinux is enforcing",
		"selinux=1 semodule=yes":               "<nil>",
		"mtu=1300":                             "needs 1410",
	} {
		in := installation{Deployment: &Deployment{Tell: func(Progress) {}}, packages: []Package{{Kind: "deb x86_64"}}}
		in.names.Store("twin", "other")
		j := in.newJob("host", shell{`sh -c 'printf "%s\n" clock=$(date +%s) ` + good + has + "'", "host"})
		err := in.check(t.Context(), site, j, &Target{Zone: "a", Settings: map[string]string{"role": "node"}})
		if !strings.Contains(fmt.Sprint(err), says) {
			t.Errorf("%s: %v, want %s", has, err, says)
		}
	}
}

func TestWaves(t *testing.T) {
	got := ""
	for _, wave := range waves(site, []admin.FrontEnd{{Name: "a3"}, {Name: "front", Leader: true}, {Name: "z"}}, false) {
		for _, h := range wave {
			got += h.Name + " "
		}
		got += "| "
	}
	if want := "a1 | a2 | ha | b1 | a3 | z | front | "; got != want {
		t.Errorf("waves = %s, want %s", got, want)
	}
	if neighbours("0.9.5", "0.10.0") != nil || neighbours("0.7.0", "0.9.0") == nil || neighbours("1.7.0", "0.7.0") == nil {
		t.Error("other versions than neighbours talk")
	}
}

func TestParseTargets(t *testing.T) {
	for list, want := range map[string]string{
		"# all\na\n\nme@b role=cluster zone=y # one": "[{a z map[role:node]} {me@b y map[role:cluster]}]",
		"a role=head": "the role must be", "a colour=red": "is not zone=ZONE", "a\nA": "f: line 2: A is listed twice",
		"": "no hosts", "a;role=node": "not a host name", "a\u200b": "invisible character",
	} {
		got := fmt.Sprint(ParseTargets(textfile.File{Name: "f", Text: list}.Lines(), "role=node zone=z",
			func(name string) bool { return name == "role" }))
		if !strings.Contains(got, want) {
			t.Errorf("%q: %s, want %s", list, got, want)
		}
	}
}

func TestConf(t *testing.T) {
	c := Conf("# a\n#A=1\n#B=1\n B='2'\n").With("A", `x "y"`).With("C", "$1")
	if want := Conf("# a\nA=\"x \\\"y\\\"\"\n#B=1\n B='2'\n\nC=$1\n"); c != want || c.Get("A")+c.Get("B") != `x "y"2` {
		t.Errorf("it is %q, want %q", c, want)
	}
}

// A Xen host whose Domain-0 has all the memory was in service without a word.
func TestNodeWithoutMemory(t *testing.T) {
	t.Parallel()
	for h, want := range map[admin.Host]int{{Node: true}: 1, {Node: true, MemoryMiB: 512}: 0, {Head: true}: 0} {
		var told Progress
		j := job{tell: func(p Progress) { told = p }}
		if j.joined(h); len(told.Findings) != want {
			t.Errorf("of %+v the operator is told %+v", h, told)
		}
	}
}

func TestSetUpRefusesSELinux(t *testing.T) {
	t.Parallel()
	const enforce = "sys/fs/selinux/enforce"
	enforcing := fstest.MapFS{enforce: {Data: []byte("1")}}
	for _, tt := range []struct {
		name    string
		root    fstest.MapFS
		conf    Conf
		refused bool
	}{
		{"no SELinux", nil, "EUCAD_ROLE=all", false},
		{"permissive", fstest.MapFS{enforce: {Data: []byte("0")}}, "EUCAD_ROLE=all", false},
		{"all roles", enforcing, "EUCAD_ROLE=all", true},
		{"node", enforcing, "EUCAD_ROLE=cluster,node", true},
		{"no memory available", enforcing, "EUCAD_ROLE=frontend", false},
		{"simulator", enforcing, "EUCAD_ROLE=all\nEUCAD_HYPERVISOR=sim", false},
		{"own policy", fstest.MapFS{enforce: {Data: []byte("1")}, selinux.SitePolicyFile[1:]: {}}, "EUCAD_ROLE=all", false},
		{"semodule", fstest.MapFS{enforce: {Data: []byte("1")}, selinux.Semodule[1:]: {}}, "EUCAD_ROLE=all", false},
	} {
		if err := tt.conf.checkSELinux(tt.root); strings.Contains(fmt.Sprint(err), "policycoreutils") != tt.refused {
			t.Errorf("%s: %v; want refused = %t", tt.name, err, tt.refused)
		}
	}
}

func TestFirewallWarnings(t *testing.T) {
	t.Parallel()
	for host, want := range map[string]string{
		`echo '[{"ok":false,"what":"firewall: ufw blocks 8774/tcp","fix":"ufw allow 8774/tcp"}]'`: "ufw allow 8774/tcp",
		`echo '[{"ok":true,"what":"firewall: nothing blocks"}]'`:                                  "",
		`echo 'flag provided but not defined' >&2; exit 1`:                                        "", // an older eucad
	} {
		j := job{shell: shell{"sh -c " + shellescape.Quote(host), "host"}}
		j.warnOfFirewalls(t.Context())
		got := ""
		for _, f := range j.Findings {
			got += f.Fix
		}
		if got != want || j.Failed {
			t.Errorf("%s: findings %v, want the fix %q", host, j.Findings, want)
		}
	}
}
