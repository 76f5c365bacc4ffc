package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"eucad/roles/config"
	"eucad/scripts/tier"
)

// server returns one of the lab's, on which commands run by SSH: each is a line for its shell.
func (l *lab) server(name string) *machine {
	m := l.host(name)
	m.command = func(ctx context.Context, line string, more ...string) *exec.Cmd {
		return l.command(ctx, slices.Concat([]string{"ssh", name, line}, more)...)
	}
	m.said = func() string {
		out, _ := m.try("journalctl -n 60 -u eucad")
		return out
	}
	return m
}

// give copies a file of this machine to a server.
func (m *machine) give(from, to string) {
	m.t.Helper()
	f, err := os.Open(from)
	if err != nil {
		m.t.Fatal(err)
	}
	defer f.Close()
	c := m.command(m.t.Context(), "cat >"+to)
	c.Stdin = f
	if out, err := c.CombinedOutput(); err != nil {
		m.t.Fatalf("%v: %s", err, out)
	}
}

// fails runs a command that must fail, and say all that the patterns do.
func (m *machine) fails(line string, patterns ...string) {
	m.t.Helper()
	out, err := m.try(line)
	for _, p := range patterns {
		if err == nil || !regexp.MustCompile(p).MatchString(out) {
			m.t.Errorf("%s: %v, and not %q:\n%s", line, err, p, out)
		}
	}
}

// newHead raises servers, of which "head" is made one by the commands of docs/install/first-host.md. There is no mesh:
// without the kernel's WireGuard it pauses while eucad restarts.
func newHead(t testing.TB, layout string) (*lab, *machine) {
	t.Helper()
	l := newLab(t, layout)
	head := l.server("head")
	head.give(deb(t), "/tmp/eucad.deb")
	const network = "ip -4 -br address; ip route; nft list ruleset"
	before := head.ok(network)
	if head.ok("apt-get install /tmp/eucad.deb"); head.ok(network) != before {
		t.Errorf("the package has changed the network, which was:\n%s", before)
	}
	head.ok("eucad setup --peer-listen 10.77.0.1:8774 --public-routing head --mesh off")
	return l, head
}

// A head and two nodes (six with EUCAD_SLOW) are installed from the package, upgraded, and uninstalled, with
// what may go wrong on the way.
func TestInstall(t *testing.T) {
	tier.Require(t, tier.Guests)
	t.Parallel()
	count := size(2, 6)
	l, head := newHead(t, servers(count))
	var nodes []string
	for n := range count {
		nodes = append(nodes, fmt.Sprint("n", n+1))
	}
	last := nodes[count-1]
	logins := strings.Join(nodes[:count-1], " ") + " op@" + last // the last one is installed through sudo
	const traces = "ip -br link; ip netns; nft list tables; find / /run -xdev -iname '*eucad*' ! -path '/run/systemd/*'"
	before := l.server("n1").ok(traces)
	refusals(l, head, nodes)

	// Cut off within the package, killed while hosts join, and then by two operators at once.
	head.fails(`eucad install n1 --ssh 'sh -c "head -c 99999 | ssh \"\$@\"" cut'`, "was damaged in transfer")
	head.ok("eucad install " + strings.Join(nodes[:count/2], " ") +
		" >log 2>&1 & until grep -q 'joining\\|FAILED' log; do sleep 0.05; done; kill -KILL $!")
	head.ok("eucad install " + logins + " >log 2>&1 & eucad install " + logins + " && wait $!")
	front := l.front("head")
	if err := inService(front, append([]string{"head"}, nodes...)...)(); err != nil {
		t.Fatal(err)
	}
	l.server(last).ok("! journalctl | grep 'eucad1\\.' && test ! -e /etc/eucad/token") // sudo logs command lines
	l.server(last).ok("busybox wget -qO- http://127.0.0.1:8778/metrics | grep ^eucad_lease_age_seconds")
	head.tells(last+": node: libvirtd answers", "doctor", "--cloud")

	head.ok("for n in head " + strings.Join(nodes[1:], " ") + "; do eucad node cordon $n; done")
	key, group := front.access(l.dir)
	front.ec2("authorize-security-group-ingress", "--group-id", group, "--protocol", "icmp", "--port", "-1",
		"--cidr", "0.0.0.0/0")
	g := front.newGuest(front.ok("eucad", "image", "import", "--name", "tiny", l.tiny), key, group)
	upgrades(l, head, g, count+1)

	head.fails("eucad uninstall --yes n1 head", "n1: it has 1 guests", "head: it is the front end itself")
	front.terminate(g.id)
	head.ok("eucad uninstall --yes " + strings.Join(nodes, " "))
	if after := l.server("n1").ok(traces); after != before {
		t.Errorf("n1 had:\n%s\nand has:\n%s", before, after)
	}
	if left := head.ok("eucad node list"); strings.Count(left, "\n") != 1 {
		t.Errorf("the cloud has:\n%s", left)
	}
	head.ok("eucad install n1") // it is welcome again
}

// newGuest returns a guest that is up.
func (m *machine) newGuest(image, key, group string) guest {
	m.t.Helper()
	id := m.ec2("run-instances", "--image-id", image, "--instance-type", "t2.nano", "--key-name", "mine",
		"--security-group-ids", group, "--query", "Instances[0].InstanceId")
	m.await("running", id)
	g := m.guest(id, key)
	g.up()
	return g
}

// refusals breaks the nodes in each of several ways, one way per node at a time. It checks that eucad install
// names the cause, and repairs them. The last node keeps the user op, who may use sudo.
func refusals(l *lab, head *machine, nodes []string) {
	l.t.Helper()
	type fault struct{ user, spoil, repair, says string }
	faults := []fault{
		{"", "ip link set lan mtu 9000; ip route add 100.126.4.0/24 dev lan",
			"ip link set lan mtu 1500; ip route del 100.126.4.0/24", `route to 100.126.4.0/24.*\n.*\nn\d: its MTU is 9000`},
		{"", "mount -t tmpfs -o size=1M full /var/cache", "umount /var/cache", "1 MiB free"},
		{"", "hostname >name; hostname head", "hostname -F name", "another host has the name head"},
		{"", `mkdir -p /var/lib/eucad/peer; echo '{"ca":"AAAA"}' >/var/lib/eucad/peer/host.json`, "rm -r /var/lib/eucad",
			"belongs to another cloud"},
		{"", "cp /var/lib/dpkg/status .; sed -i '/^Package: ovmf$/,/^$/d' /var/lib/dpkg/status\n" +
			"echo 'Acquire::Retries 0;' >/etc/apt/apt.conf", "cp status /var/lib/dpkg", `\n +fix: give it a mirror`},
		{"op@", "useradd -m -p '*' op; cp -r .ssh ~op; chown -R op ~op", "echo 'op ALL=NOPASSWD: ALL' >/etc/sudoers.d/op",
			`\n +fix: log in as root`},
	}
	for batch := range slices.Chunk(faults, len(nodes)) {
		command := "eucad install"
		says := []string{"check that the host is up", fmt.Sprintf("%[1]d of %[1]d hosts failed", len(batch)+1)}
		for n, f := range batch {
			l.server(nodes[n]).ok(f.spoil)
			command += " " + f.user + nodes[n]
			says = append(says, nodes[n]+": .*"+f.says)
		}
		head.fails(command+" 10.77.0.99", says...)
		for n, f := range batch {
			l.server(nodes[n]).ok(f.repair)
		}
	}
	head.fails("eucad install --dry-run --ssh 'ssh -o UserKnownHostsFile=/dev/null' n1", "check its fingerprint")
}

// caller calls the API, as often as an unauthenticated client may, until the file /run/enough exists. It prints how
// many calls were refused, and the longest time without an answer.
const caller = `
import http.client, os, time
refused, longest, last = 0, 0, time.monotonic()
while not os.path.exists("/run/enough"):
    try:
        c = http.client.HTTPConnection("127.0.0.1", 8773)
        c.request("GET", "/?Action=DescribeRegions")
        c.getresponse().read()
        longest, last = max(longest, time.monotonic() - last), time.monotonic()
    except ConnectionRefusedError:
        refused += 1
    except (OSError, http.client.HTTPException):
        pass  # the stopping eucad had accepted it
    time.sleep(0.02)
print("the API refused %d calls, and paused for %d ms" % (refused, 1000 * longest))`

var nextVersion = func() string {
	var major, minor int
	fmt.Sscanf(config.Version, "%d.%d", &major, &minor)
	return fmt.Sprintf("%d.%d.0", major, minor+1)
}()

var nextPacked = sync.OnceValues(func() (string, error) { return packed("EUCAD_VERSION=" + nextVersion) })

// nextPackage returns a package of this eucad that claims to be the next version.
func nextPackage(t testing.TB) (version, path string) {
	t.Helper()
	path, err := nextPacked()
	if err != nil {
		t.Fatal(err)
	}
	return nextVersion, path
}

// upgrades rolls the next version over the cloud, beside a guest that answers pings.
func upgrades(l *lab, head *machine, g guest, hosts int) {
	t := l.t
	t.Helper()
	next, newer := nextPackage(t)
	head.give(newer, "/tmp/next.deb")
	have := func(n int, version string) {
		t.Helper()
		if list := head.ok("eucad node list"); strings.Count(list, " "+version+" ") != n {
			t.Fatalf("not %d hosts have %s:\n%s", n, version, list)
		}
	}
	boot := g.sh("cat /proc/sys/kernel/random/boot_id")
	pings, stop := g.from.background("ping -D -n -i 0.05 " + g.public)
	g.from.hears(pings, "icmp_seq=1 ")

	const spoiled = "/run/systemd/system/eucad.service.d"
	l.server("n1").ok("mkdir " + spoiled + `; printf '[Service]\nExecStartPre=sh -c "eucad -v | grep -vF ` +
		next + `"' >` + spoiled + "/old.conf")
	head.fails("eucad upgrade /tmp/next.deb", "n1: eucad failed to start.*rolled back to "+config.Version)
	have(hosts, config.Version)
	l.server("n1").ok("rm -r " + spoiled)

	calls, _ := g.from.background("python3 -c '" + caller + "'")
	head.ok("eucad upgrade /tmp/next.deb")
	have(hosts, next)
	g.from.ok("touch", "/run/enough")
	g.from.hears(calls, "refused 0 calls")
	t.Log(calls)
	head.ok("eucad upgrade --rollback && eucad upgrade --rollback") // and no further
	have(hosts, config.Version)

	if g.sh("echo >/flushed; sync; cat /proc/sys/kernel/random/boot_id") != boot {
		t.Error("the guest was started again")
	}
	stop()
	all := pong.FindAllStringSubmatch(pings.String(), -1)
	if len(all) == 0 || all[len(all)-1][2] != strconv.Itoa(len(all)) {
		t.Errorf("only %d pings were answered", len(all))
	}
}

// servers returns a layout with a head and so many others.
func servers(n int) string {
	layout := "host outside -\nserver head - lan=10.77.0.1/24\n"
	for i := 1; i <= n; i++ {
		layout += fmt.Sprintf("server n%d - lan=10.77.0.%d/24\n", i, 10+i)
	}
	return layout
}

// A zone with a network of its own is installed through its head, and goes again, the head last.
func TestInstallZone(t *testing.T) {
	tier.Require(t, tier.Guests)
	t.Parallel()
	_, head := newHead(t, servers(0)+"server h - lan=10.77.0.2/24 own=10.0.0.1/24\nserver n - own=10.0.0.2/24\n")
	head.ok(`printf 'Host n\nProxyJump h\n' >>.ssh/config`)
	head.ok(`printf 'n\nh role=cluster public-routing=head # first\n' >hosts`)
	head.ok("eucad install --zone far --hosts hosts --dry-run && ! ssh h which eucad")
	head.ok("eucad install --zone far --hosts hosts")
	head.tells("n: eucad runs", "doctor", "--cloud")
	head.fails("eucad uninstall --yes h", "the head of far")
	head.ok("eucad uninstall --yes h n")
}

func TestAnsible(t *testing.T) {
	tier.Require(t, tier.Install)
	t.Parallel()
	l := newLab(t, servers(1))
	inventory := filepath.Join(l.dir, "hosts.yml")
	if err := os.WriteFile(inventory, []byte(`
all: {vars: {eucad_update_cache: false, eucad_package: `+deb(t)+`}}
frontend: {hosts: {head: {eucad_settings: {peer-listen: "10.77.0.1:8774", public-routing: head}}}}
nodes: {hosts: {n1: }, vars: {eucad_settings: {join: "10.77.0.1:8774"}}}
`), 0o600); err != nil {
		t.Fatal(err)
	}
	play := func() string {
		return l.host("head").ok("env", "HOME="+l.dir, "LC_ALL=C.UTF-8", "ansible-playbook", "-i", inventory,
			"--ssh-common-args=-F "+l.dir+"/lab/ssh_config", "../ansible/site.yml")
	}
	play()
	if err := inService(l.host("head"), "head", "n1")(); err != nil {
		t.Error(err)
	}
	if again := play(); strings.Count(again, "changed=0") != 2 {
		t.Errorf("a second run changes something:\n%s", again)
	}
}

// BenchmarkInstall compares the installation of twenty hosts with that of one. All share this machine's CPUs, as
// real ones do not: head-x-one is the time that the head's own CPUs work for twenty, beside all the time for one.
func BenchmarkInstall(b *testing.B) {
	tier.Require(b, tier.Install)
	_, head := newHead(b, servers(21))
	head.ok("eucad install --dry-run n1") // which packs the package
	install := func(hosts string) (took, worked float64) {
		var system float64
		fmt.Sscan(head.ok("TIMEFORMAT='%R %U %S'; time eucad install "+hosts+" >log"), &took, &worked, &system)
		return took, worked + system
	}
	for b.Loop() {
		one, _ := install("n21")
		twenty, worked := install("n{1..20}")
		b.ReportMetric(one, "one-s")
		b.ReportMetric(twenty/one, "x-one")
		b.ReportMetric(worked/one, "head-x-one")
		head.ok("eucad uninstall --yes n{1..21}")
	}
}
