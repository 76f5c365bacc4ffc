package command

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"eucad/api/admin"
	"eucad/roles/command/deploy"
)

// simulatedSSH runs the host's script here, with a directory for each host in place of the system's files.
const simulatedSSH = `host=${*: -2:1} line=${*: -1}
mkdir -p "${0%/*}/$host" && cd "${0%/*}/$host" || exit
[ -e name ] || echo "$host" >name
[ -e boot_id ] || echo first >boot_id
[ ! -e down ] || { echo "ssh: connect to host $host: No route to host" >&2 && exit 255; }
for path in /var/cache/eucad /var/lib/eucad /etc/eucad /run/systemd/shutdown /proc/sys/kernel/random; do
	line=${line//$path/$PWD}
done
HOST=$host SITE=${0%/*} exec sh -c "${line/sudo -n/}"`

// A maintainedCloud has three nodes and a guest.
type maintainedCloud struct {
	*simCloud
	site, guest string
	nodes       []string
}

var maintainedClouds atomic.Uint32

func newMaintainedCloud(t *testing.T) *maintainedCloud {
	// Gossip needs the next two ports. After an ephemeral one, any connection on the machine could have them.
	peers := fmt.Sprintf("127.%d.%d.%d:8774", 224+os.Getpid()%31, os.Getpid()/31%256, maintainedClouds.Add(1)%256)
	c := &maintainedCloud{simCloud: newCloud(t, "--sim-nodes", "3", "--peer-listen", peers), site: t.TempDir()}
	c.write("ssh", simulatedSSH)
	for _, n := range c.list() {
		c.nodes = append(c.nodes, n.Name)
	}
	image := strings.TrimSpace(c.eucad("image", "import", filepath.Join(c.site, "ssh"), "--name", "any"))
	_, body := c.ec2("Action=RunInstances&InstanceType=t2.nano&MinCount=1&MaxCount=1&ImageId=" + image)
	c.guest = instanceID.FindStringSubmatch(body)[1]
	c.await(c.guest, "running")
	return c
}

func (c *maintainedCloud) write(name, text string) {
	c.t.Helper()
	if err := os.WriteFile(filepath.Join(c.site, name), []byte(text), 0o600); err != nil {
		c.t.Fatal(err)
	}
}

func (c *maintainedCloud) list() (all []admin.Node) {
	c.t.Helper()
	if err := json.Unmarshal([]byte(c.eucad("node", "list", "--json")), &all); err != nil {
		c.t.Fatal(err)
	}
	return all
}

// line returns a command line whose command also records where it runs.
func (c *maintainedCloud) line(command string, more ...string) []string {
	return append([]string{"node", "maintain", "--ssh", "bash " + c.site + "/ssh",
		"--run", `cd "$SITE"; echo $HOST >>ran; ` + command}, more...)
}

// expect matches the output and the error. In want, A, B and C stand for the nodes.
func (c *maintainedCloud) expect(want string, args ...string) {
	c.t.Helper()
	out, err := c.try(args...)
	if out = c.short(fmt.Sprint(out, err)); !regexp.MustCompile("(?s)" + want).MatchString(out) {
		c.t.Fatalf("%q:\n%s\nwant %s", args, out, want)
	}
}

func (c *maintainedCloud) short(text string) string {
	return strings.NewReplacer(c.nodes[0], "A", c.nodes[1], "B", c.nodes[2], "C").Replace(text)
}

func (c *maintainedCloud) ran() string {
	text, _ := os.ReadFile(filepath.Join(c.site, "ran"))
	return c.short(strings.ReplaceAll(string(text), "\n", ""))
}

func (c *maintainedCloud) expectState(ran, cordoned string) {
	c.t.Helper()
	got := ""
	for _, n := range c.list() {
		if n.Cordoned {
			got += c.short(n.Name)
		}
	}
	if c.ran() != ran || got != cordoned {
		c.t.Fatalf("the command ran on %q, and %q are cordoned; want %q and %q", c.ran(), got, ran, cordoned)
	}
}

func TestMaintainStopsAndResumes(t *testing.T) {
	c := newMaintainedCloud(t)
	c.eucad("node", "cordon", c.nodes[2])
	failsOnB := `[ $HOST != ` + c.nodes[1] + ` ] || { echo no mirror; exit 7; }`
	c.expect(`A +self-test: checking boot.*A +done.*B: .*status 7: no mirror\n +fix: .*maintenance.log.*stays cordoned`,
		c.line(failsOnB)...)
	c.expectState("AB", "BC")
	c.expect(`has stopped at B.*--resume`, c.line("true")...)
	c.expect(`includes C`, c.line("true", "--resume", c.nodes[1])...)
	c.expect(`B +done\n.*C +done; still cordoned, as before\n<nil>`, c.line("true", "--resume")...)
	c.expectState("ABBC", "C")
	c.expect(`No maintenance is unfinished`, c.line("true", "--resume")...)
	if out := c.eucad("explain", c.guest); !strings.Contains(out, "by live migration") || strings.Contains(out, "stopp") {
		t.Errorf("the guest did not just migrate:\n%s", out)
	}
}

func TestMaintainAwaitsReboot(t *testing.T) {
	c := newMaintainedCloud(t)
	host := c.nodes[2]
	reboot := c.line("touch $HOST/scheduled; kill -TERM 0", "--no-selftest", host) // as a shutdown does
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	out, in := io.Pipe()
	go func() { in.CloseWithError(Run(ctx, append([]string{"eucad", "--dir", c.dir}, reboot...), in, program)) }()
	awaitLine := func(text string) {
		t.Helper()
		for line := make([]byte, 1000); !strings.Contains(string(line), text); {
			if _, err := out.Read(line); err != nil {
				t.Fatalf("no line with %q: %v", text, err)
			}
		}
	}
	awaitLine("the host is shutting down")
	c.expect(`already running on this host`, reboot...)
	for path, want := range map[string]string{"resume": "already running on", "step": "Another run"} {
		err := admin.NewClient(c.dir).Call(ctx, "POST", "/maintenance/"+path+"?host=other&owner=other", &struct{}{})
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s from another front end: %v", path, err)
		}
	}
	c.write(host+"/down", "")
	awaitLine("the host does not answer")
	interrupt()
	io.Copy(io.Discard, out)

	c.stop()
	c.start()
	c.write(host+"/boot_id", "second")
	os.Remove(filepath.Join(c.site, host, "scheduled"))
	os.Remove(filepath.Join(c.site, host, "down"))
	c.expectState("C", "C")
	const secondTime = `[ -e "$SITE/asked" ] || { touch "$SITE/asked"; echo degraded; exit 1; }`
	c.expect(`--ready fails: degraded.*done without a self-test\n<nil>`,
		append(reboot, "--resume", "--ready", secondTime)...)
	c.expectState("C", "")
}

func TestMaintainStopsAtFailedSelfTest(t *testing.T) {
	c := newMaintainedCloud(t)
	var last deploy.Progress
	d := deploy.Deployment{Dir: c.dir, SSH: "bash " + c.site + "/ssh", Tell: func(p deploy.Progress) { last = p }}
	err := d.Maintain(t.Context(), deploy.MaintainOptions{Nodes: c.nodes[2:], Run: "true", Timeout: time.Minute,
		SelfTest: func(_ context.Context, node string, _ func(string)) ([]admin.Finding, error) {
			// No simulated node fails a check.
			broken := admin.CheckResult{Check: admin.CheckPackets, Status: admin.CheckFailed, Detail: "MTU", Fix: "raise it"}
			return selfTestFindings(&admin.SelfTestReport{
				Nodes: []admin.NodeResult{{Node: node, Checks: []admin.CheckResult{broken}}}}), nil
		}})
	if err == nil || !last.Failed || !strings.Contains(fmt.Sprint(last.Findings), "raise it") {
		t.Fatalf("%v: %+v", err, last)
	}
	c.expectState("", "C")
	c.expect(`self-test: checking boot.*C +done\n<nil>`, c.line("false", "--resume")...)
	c.expectState("", "")
}

func TestMaintainRefuses(t *testing.T) {
	c := newMaintainedCloud(t)
	abandon := []string{"node", "maintain", "--abandon"}
	c.expect(`--run COMMAND is required`, "node", "maintain")
	c.expect(`no node "typo"`, c.line("true", "typo")...)
	c.expect(`empty`, c.line("true", "")...)
	c.expect(`C +is number 3 of 3.*<nil>`, c.line("true", "--dry-run")...)
	c.write(c.nodes[1]+"/name", "another")
	c.expect(`connects to another.*nothing was changed`, c.line("true")...)
	c.expect(`--timeout 100ms has passed.*was not changed`,
		c.line("true", "--ready", "false", "--timeout", "100ms", c.nodes[0])...)
	c.expect(`A +abandoned`, abandon...)
	c.expectState("", "")

	c.expect(`the command was killed`, c.line("kill -KILL 0", c.nodes[2])...)
	c.expect(`C +abandoned; it stays cordoned`, abandon...)
	c.eucad("node", "drain", c.nodes[1])
	c.expect(c.guest+` stays: .*--allow-restart.*stopped at A`, c.line("true", c.nodes[0])...)
	c.expectState("C", "ABC")

	backup := strings.TrimSpace(c.eucad("backup"))
	c.stop()
	c.eucad("restore", "--rewind", backup)
	c.start()
	c.expect(`No maintenance is unfinished`, c.line("true", "--resume")...)
}
