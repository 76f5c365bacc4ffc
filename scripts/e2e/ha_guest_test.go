package e2e

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"eucad/api/admin"
)

const readBootID = "cat /proc/sys/kernel/random/boot_id"

// An haGuest is a real guest with an Elastic IP that writes the pattern to a volume.
type haGuest struct {
	writer
	h       *haLab
	home    string // its host whenever a fault begins
	address netip.Addr
	boot    string // the boot ID that it should have
}

// addGuests launches a guest on each of the hosts.
func (h *haLab) addGuests(hosts ...string) {
	h.t.Helper()
	m, first := h.outside, len(h.guests)
	for _, home := range hosts {
		h.step("launching a guest on %s", home)
		g := &haGuest{h: h, home: home}
		h.onlyOn(home, func() {
			g.id = m.ec2("run-instances", "--image-id", h.image, "--instance-type", "t2.nano", "--key-name", "mine",
				"--security-group-ids", h.group, "--query", "Instances[0].InstanceId")
			g.awaitRunning(home)
		})
		m.ec2("associate-address", "--instance-id", g.id, "--allocation-id",
			m.ec2("allocate-address", "--query", "AllocationId"))
		g.guest, g.vol = m.guest(g.id, h.key), m.volume(g.id, "--size", "1")
		g.address = netip.MustParseAddr(g.public)
		h.guests = append(h.guests, g)
	}
	for _, g := range h.guests[first:] {
		g.awaitBoot()
		g.install("pattern")
		m.ec2("attach-volume", "--volume-id", g.vol, "--instance-id", g.id, "--device", "/dev/sdf")
		g.startWriting()
	}
}

// onlyOn calls f while new instances can be placed only on one host.
func (h *haLab) onlyOn(name string, f func()) {
	h.t.Helper()
	var nodes []struct{ Name string }
	if err := h.eucadJSON(&nodes, "node", "list"); err != nil {
		h.t.Fatal(err)
	}
	others := func(command string) {
		for _, n := range nodes {
			if n.Name != name {
				h.mustEucad("node", command, n.Name)
			}
		}
	}
	others("cordon")
	f()
	others("uncordon")
}

// instance returns the cloud's record of the guest.
func (g *haGuest) instance() (admin.Instance, error) {
	var all []admin.Instance
	if err := g.h.eucadJSON(&all, "instances"); err != nil {
		return admin.Instance{}, err
	}
	if i := slices.IndexFunc(all, func(i admin.Instance) bool { return i.ID == g.id }); i >= 0 {
		return all[i], nil
	}
	return admin.Instance{}, fmt.Errorf("the cloud has no instance %s", g.id)
}

// awaitRunning waits until the instance runs on one of the hosts.
func (g *haGuest) awaitRunning(hosts ...string) {
	g.h.t.Helper()
	g.h.wait(g.id+" runs on "+strings.Join(hosts, " or "), func() error {
		i, err := g.instance()
		if err == nil && (i.State != "running" || !slices.Contains(hosts, i.Node)) {
			err = fmt.Errorf("it is %s on %q: %s", i.State, i.Node, i.Why)
		}
		return err
	})
}

// ask runs a command that may be repeated, until the guest answers. Unlike sh it does not wait for long on a
// connection that a change of the gateway has broken.
func (g *haGuest) ask(what, command string) (out string) {
	g.h.t.Helper()
	g.h.wait(g.id+" "+what, func() (err error) {
		if out, err = g.ssh(g.public, command, "-o", "ServerAliveInterval=10"); err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		return nil
	})
	return out
}

func (g *haGuest) awaitBoot() {
	g.h.t.Helper()
	g.boot = g.ask("answers at "+g.public, readBootID)
}

// startWriting starts the pattern. Its output also goes to the console, whose log outlives the guest.
func (g *haGuest) startWriting() {
	g.h.t.Helper()
	g.ask("finds its volume", "test -e "+diskOf(g.vol))
	g.sh(fmt.Sprintf(`: >/dev/written; echo writing >/dev/ttyS0
		{ pattern slow %s 2>&1 | tee -a /dev/written; } >/dev/ttyS0 2>&1 </dev/null &`, diskOf(g.vol)))
	g.checkWriting()
}

// checkWriting checks that the guest has not restarted, and that it gets another record flushed. The pattern
// exits at the first I/O error, and at the first record that it does not find again.
func (g *haGuest) checkWriting() {
	g.h.t.Helper()
	var first string
	g.h.wait(g.id+" of "+g.home+" flushes another record", func() error {
		out, err := g.ssh(g.public, readBootID+"; tail -n 1 /dev/written; true", "-o", "ServerAliveInterval=10")
		if err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		boot, last, _ := strings.Cut(out, "\n")
		if boot != g.boot {
			g.h.t.Fatalf("%s of %s has restarted: its boot ID is %s, and was %s", g.id, g.home, boot, g.boot)
		}
		if _, err := strconv.Atoi(last); err != nil && last != "" {
			g.h.t.Fatalf("the pattern of %s of %s has failed: %s", g.id, g.home, last)
		}
		if first == "" || first == last {
			first = last
			return fmt.Errorf("it is still at record %q", last)
		}
		return nil
	})
}

// checkWhole reads the whole pattern back, and continues it.
func (g *haGuest) checkWhole() {
	g.h.t.Helper()
	g.checkWriting()
	g.end()
	g.startWriting()
}

// goHome restarts the guest on its own host.
func (g *haGuest) goHome() {
	g.h.t.Helper()
	g.h.step("restarting %s on %s", g.id, g.home)
	g.cloud.ec2("stop-instances", "--instance-ids", g.id, "--force")
	g.cloud.await("stopped", g.id)
	g.h.onlyOn(g.home, func() {
		g.cloud.ec2("start-instances", "--instance-ids", g.id)
		g.awaitRunning(g.home)
	})
	g.awaitBoot()
	g.startWriting()
}

var recordLine = regexp.MustCompile(`(?m)^(\d+)\r*\n`)

// watchConsole returns a function that tells the last record that the guest has flushed on its own host. It
// works after that host has failed, and after it has deleted the log.
func (g *haGuest) watchConsole() func() int {
	t := g.h.t
	t.Helper()
	var path string
	filepath.WalkDir(filepath.Join(g.h.hostDir(g.home), "state"), func(p string, _ fs.DirEntry, _ error) error {
		if strings.HasSuffix(p, g.id+"/console.log") {
			path = p
		}
		return nil
	})
	log, err := os.Open(path)
	if err != nil {
		t.Fatalf("the console log of %s on %s: %v", g.id, g.home, err)
	}
	t.Cleanup(func() { log.Close() })
	var text []byte
	return func() int {
		t.Helper()
		more, err := io.ReadAll(log)
		text = append(text, more...)
		records := recordLine.FindAllSubmatch(text, -1)
		if err != nil || len(records) == 0 {
			t.Fatalf("the console of %s shows no record: %v\n%s", g.id, err, text[max(0, len(text)-500):])
		}
		n, _ := strconv.Atoi(string(records[len(records)-1][1]))
		return n
	}
}

// checkFailover waits until the guest runs on another host, and checks that it has what it had flushed. Then it
// erases the pattern, so that any later write of the old copy shows. It returns how long the failover took.
func (g *haGuest) checkFailover(since time.Time, flushed func() int) (took time.Duration) {
	g.h.t.Helper()
	g.awaitRunning(besides(g.home)...)
	took = time.Since(since).Round(time.Second)
	old := g.boot
	if g.awaitBoot(); g.boot == old {
		g.h.t.Fatalf("the old copy of %s on %s answers at %s", g.id, g.home, g.public)
	}
	g.ask("finds its volume", "test -e "+diskOf(g.vol))
	found := g.has(g.vol, flushed())
	g.h.step("%s has %d records, and had flushed %d", g.id, found, flushed())
	g.sh("dd if=/dev/zero of=" + diskOf(g.vol) + " bs=1M count=17 oflag=direct conv=fsync status=none")
	return took
}

// checkOldCopy checks that the guest's own host, which is back, drops its copy and has written nothing.
func (g *haGuest) checkOldCopy(flushed func() int, before int) {
	g.h.t.Helper()
	g.h.wait(g.home+" has removed its copy of "+g.id, func() error {
		out, err := g.h.host(g.home).within(time.Minute, "virsh", "-q", "list", "--all")
		if err != nil || strings.Contains(out, g.id) {
			return errors.Join(err, errors.New(out))
		}
		return nil
	})
	// The acknowledgement of one record may have been on its way when the host froze.
	if n := flushed(); n > before+1 {
		g.h.t.Errorf("the old copy of %s on %s has flushed records %d to %d after the failover", g.id, g.home, before+1, n)
	}
	if out, err := g.ssh(g.public, "pattern check "+diskOf(g.vol)); out != "0" {
		g.h.t.Errorf("%s was erased before %s came back, and now: %v: %s", g.vol, g.home, err, out)
	}
	if boot := g.sh(readBootID); boot != g.boot {
		g.h.t.Errorf("%s restarted when %s came back", g.id, g.home)
	}
}
