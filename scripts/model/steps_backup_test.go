package model

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"time"
)

// putLargeObject stores an object that a backup needs a new pack for.
func (m *model) putLargeObject() {
	o := &object{m.admin, "large", randomBytes(m.rand.Uint64(), 200<<10)}
	o.owner.call("s3", "PUT", bucketOf(o.owner)+"/"+o.key, o.data)
	m.objects = append(filter(m.objects, func(old *object) bool { return old.key != o.key }), o)
}

// wantRestorable rehearses a restore, and compares objects and the model's snapshots.
func (m *model) wantRestorable(backup string, objects []*object) {
	m.t.Helper()
	s := m.spare()
	s.restoreCloud("--key", m.path("front/backup.key"), backup)
	s.start(s.front)
	accounts := map[*account]*account{m.admin: s.account("admin"), m.bob: s.account("bob")}
	for _, o := range objects {
		accounts[o.owner].wantObjectData(bucketOf(o.owner)+"/"+o.key, o.data)
	}
	for _, snap := range m.snapshots {
		accounts[snap.owner].wantSnapshot(snap.id, snap.content)
	}
	s.front.stop(syscall.SIGKILL)
	m.must(os.RemoveAll(s.front.dir))
}

// damageAndPrune prunes after each kind of damage to the newer of two backups. The older one must survive.
func (m *model) damageAndPrune() string {
	target := m.path("damaged")
	defer os.RemoveAll(target)
	m.putLargeObject()
	older, objects, shared := m.eucad("backup", "--skip-volumes", "--to", target), m.objects, m.files("damaged/packs/*/*")
	m.putLargeObject()
	newer := m.eucad("backup", "--skip-volumes", "--to", target)
	own := slices.DeleteFunc(m.files("damaged/packs/*/*"), func(p string) bool { return slices.Contains(shared, p) })
	wantKept := func(good, after string) {
		out, err := m.try("backup", "prune", "--yes", "--keep-last", "1", target)
		if !slices.Contains(m.files("damaged/*.backup"), good) {
			m.t.Fatalf("after %s, prune deleted the last good backup: %s, %v", after, out, err)
		}
	}
	for _, path := range []string{own[0], newer} {
		intact, err := os.ReadFile(path)
		m.must(err)
		at, flipped := len(intact)-1-m.rand.IntN(1000), slices.Clone(intact)
		flipped[at] ^= 1
		for _, damaged := range [][]byte{flipped, intact[:at]} {
			m.must(os.WriteFile(path, damaged, 0o600))
			wantKept(older, "damage to "+path)
			if out, err := m.try("backup", "verify", newer); err == nil {
				m.t.Fatalf("verify misses damage to %s: %s", path, out)
			}
		}
		m.must(os.WriteFile(path, intact, 0o600))
	}
	future := filepath.Join(target, "eucad-29990101T000000Z.backup")
	m.must(os.Rename(older, future))
	wantKept(newer, "a wrong date")
	m.wantRestorable(future, objects)
	return newer
}

// interruptBackup kills a backup and a prune. Every backup that then exists must be whole, and both must work again.
func (m *model) interruptBackup() string {
	target := m.path("interrupted")
	defer os.RemoveAll(target)
	backUp := []string{"backup", "--skip-volumes", "--to", target}
	prune := []string{"backup", "prune", "--yes", "--keep-last", "1", target}
	m.eucad(backUp...)
	m.putLargeObject()
	changes := 1 + m.rand.IntN(4)
	m.killAfterChanges(target, changes, backUp)
	m.eucad("backup", "verify", target)
	for _, name := range m.files("front/backups/catalog.db*") { // so that prune has packs to delete
		m.must(os.Remove(name))
	}
	latest := m.eucad(backUp...)
	m.killAfterChanges(target, 1, prune)
	m.eucad("backup", "verify", target)
	m.wantParts(m.eucad(prune...), "backups kept: 1")
	m.wantRestorable(latest, m.objects)
	return fmt.Sprintf("after %d changes of the target", changes)
}

// killAfterChanges runs a command until the archives and packs in a target have changed n times, or to its end.
func (c *cloud) killAfterChanges(target string, n int, args []string) {
	list := func() []string {
		name := filepath.Base(target)
		return append(c.files(name+"/*.*"), c.files(name+"/packs/*/*")...)
	}
	seen := list()
	cmd := exec.Command(c.binary, append([]string{"--dir", c.front.dir}, args...)...)
	cmd.Env = append(os.Environ(), c.front.env...)
	c.must(cmd.Start())
	exited := make(chan error, 1)
	go func() { exited <- cmd.Wait() }()
	for tick := time.Tick(500 * time.Microsecond); n > 0; {
		select {
		case err := <-exited:
			c.must(err)
			return
		case <-tick:
			if now := list(); !slices.Equal(now, seen) {
				seen, n = now, n-1
			}
		}
	}
	cmd.Process.Kill()
	<-exited
}
