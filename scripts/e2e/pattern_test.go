package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
)

// install gives a guest a program of testdata's, on its root volume.
func (g guest) install(name string) {
	t := g.from.t
	t.Helper()
	file := filepath.Join(filepath.Dir(g.key), name)
	build := exec.Command("go", "build", "-trimpath", "-ldflags", "-s -w", "-o", file, "./testdata/"+name)
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	g.from.ok("sh", "-c", fmt.Sprintf("ssh -i %s -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null root@%s "+
		"'cat >/bin/%s && chmod +x /bin/%[3]s && sync' <%s", g.key, g.public, name, file))
}

// A writer is a guest that writes records to a volume all the time; see testdata/pattern.
type writer struct {
	guest
	vol string
}

// write has a guest begin with that, as "write" or as "busy".
func (g guest) write(how, vol string) writer {
	g.from.t.Helper()
	g.sh(": >/dev/written; pattern " + how + " " + diskOf(vol) + " >>/dev/written 2>&1 </dev/null &")
	w := writer{g, vol}
	w.flushed()
	return w
}

// flushed waits for another record, and returns its number. So the guest has seen nothing wrong.
func (w writer) flushed() int {
	w.from.t.Helper()
	return w.number(`n=$(tail -1 /dev/written)
while [ "$(tail -1 /dev/written)" = "$n" ] && pidof pattern >/dev/null; do sleep 0.1; done
tail -1 /dev/written; pidof pattern >/dev/null`)
}

// end ends the writing, and checks that all of it is there.
func (w writer) end() {
	w.from.t.Helper()
	n := w.flushed()
	w.sh("killall pattern; while pidof pattern; do sleep 0.1; done")
	w.has(w.vol, n)
}

// has checks that a volume is as one was at one instant, when so many records at least were written.
// It returns how many.
func (g guest) has(vol string, least int) int {
	g.from.t.Helper()
	n := g.number("pattern check " + diskOf(vol))
	if n < least {
		g.from.t.Errorf("%s has %d records, and %d were flushed", vol, n, least)
	}
	return n
}

func (g guest) number(command string) int {
	g.from.t.Helper()
	n, err := strconv.Atoi(g.sh(command))
	if err != nil {
		g.from.t.Fatalf("%s: %v", g.id, err)
	}
	return n
}

// A shot is a snapshot of what a writer had written: at least and at most so many records.
type shot struct {
	id          string
	least, most int
}

// snapshot asks for one, while the guest goes on.
func (w writer) snapshot() shot {
	w.from.t.Helper()
	return shot{least: w.flushed(), id: w.cloud.ec2("create-snapshot", "--volume-id", w.vol, "--query", "SnapshotId"),
		most: w.flushed()}
}

// restores checks that a guest finds that in a volume of the snapshot.
func (g guest) restores(s shot) {
	g.from.t.Helper()
	g.cloud.completed(s.id)
	g.finds(g.cloud.volume(g.id, "--snapshot-id", s.id), s)
}

// finds is restores for a volume that is there, and deleted then.
func (g guest) finds(vol string, s shot) {
	g.from.t.Helper()
	g.attach(vol, "/dev/sdp")
	if n := g.has(vol, s.least); n > s.most {
		g.from.t.Errorf("%s has %d records, and those after %d came after it was asked for", s.id, n, s.most)
	}
	g.detach(vol)
	g.cloud.available(vol)
	g.cloud.ec2("delete-volume", "--volume-id", vol)
}
