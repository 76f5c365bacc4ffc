package e2e

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"eucad/scripts/tier"
)

// The front end loses its databases and its own log, after changes that no backup has.
func TestRestoreFromTheLog(t *testing.T) {
	tier.Require(t, tier.Guests)
	t.Parallel()
	l := newLab(t, "pair")
	h, target := l.front("first"), filepath.Join(l.dir, "backups")
	h.ok("mkdir", target)
	l.restartWith("first", "--role all --region eucad-1 --peer-listen 10.77.0.1:8774 --public-routing head "+
		"--full-backup-to "+target)
	image := h.importDirectBoot()
	key, group := h.access(l.dir)
	newWriter := func() writer {
		g := h.newGuest(image, key, group)
		g.install("pattern")
		volume := h.volume(g.id, "--size", "1")
		g.attach(volume, "/dev/sdf")
		return g.write("busy", volume)
	}
	first := newWriter()
	h.ok("eucad", "account", "create", "leaked")
	leaked := regexp.MustCompile(`\bAKI\w+`).FindString(h.ok("eucad", "account", "key", "list", "leaked"))
	icmp := []string{"--group-id", group, "--protocol", "icmp", "--port", "-1", "--cidr", "0.0.0.0/0"}
	h.ec2(append([]string{"authorize-security-group-ingress"}, icmp...)...)
	out := h.ok("eucad", "backup", "--to", target)
	backup := out[strings.LastIndex(out, "\n")+1:]

	to := map[string]string{"first": "second", "second": "first"}[nodeOf(h, first.id)]
	migrateOne(h, first, to)
	h.ok("eucad", "account", "key", "disable", leaked)
	second := newWriter()
	boots := first.bootID() + second.bootID()
	time.Sleep(10 * time.Second)
	l.do("kill", "first")
	state := filepath.Join(l.hostDir("first"), "state")
	for _, pattern := range []string{"*.db", "*.db-*", "objects/index.db*", "backups"} {
		names, err := filepath.Glob(filepath.Join(state, pattern))
		for _, name := range names {
			err = errors.Join(err, os.RemoveAll(name))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	out = h.ok("eucad", "restore", "--take-over", backup)
	if t.Log(out); !strings.Contains(out, "from the continuous log") || strings.Contains(out, "held") {
		t.Error("the restore has not used the log")
	}
	l.do("start", "first")

	h.eventually("the check passes", func() error { _, err := h.try("eucad", "check"); return err })
	first.flushed()
	second.flushed()
	if on := nodeOf(h, first.id); on != to || first.bootID()+second.bootID() != boots {
		t.Errorf("a guest has restarted, or %s is on %s instead of %s", first.id, on, to)
	}
	if keys := h.ok("eucad", "account", "key", "list", "leaked"); !strings.Contains(keys, "disabled") {
		t.Errorf("the key works again:\n%s", keys)
	}
	if orphans := h.ok("eucad", "orphan", "list", "--json"); strings.Contains(orphans, `"id"`) {
		t.Errorf("there are orphans: %s", orphans)
	}

	t.Log("a rewind leaves guests and firewalls as they are, until it is confirmed")
	awaitPing := func(answers bool) {
		h.eventually(fmt.Sprint("a ping is answered: ", answers), func() error {
			if out, err := h.try("ping", "-c", "1", "-W", "2", first.public); (err == nil) != answers {
				return errors.New(out)
			}
			return nil
		})
	}
	h.ec2(append([]string{"revoke-security-group-ingress"}, icmp...)...)
	awaitPing(false)
	l.do("kill", "first", "TERM")
	h.ok("eucad", "restore", "--rewind", backup)
	l.do("start", "first")
	h.eventually("both nodes have their plans", func() error {
		orphans, _ := h.try("eucad", "orphan", "list")
		if !strings.Contains(orphans, second.id) || nodeOf(h, first.id) != to {
			return errors.New(orphans)
		}
		return nil
	})
	if _, err := h.try("ping", "-c", "3", "-W", "2", first.public); err == nil {
		t.Error("the revoked rule is back")
	}
	second.flushed()
	second.end()
	h.ok("eucad", "restore", "--confirm", "--yes")
	awaitPing(true)
	first.flushed()
	first.end()
}
