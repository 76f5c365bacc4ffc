package model

import (
	"crypto/md5"
	"debug/elf"
	"encoding/base64"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"eucad/scripts/tier"
)

// resumeDeletions ends the pause that follows a restore. Earlier releases have neither the pause nor the command.
func (c *cloud) resumeDeletions() { c.try("deletions", "resume", "--force") }

// restartAhead restarts the front end with a wall clock that is so many days ahead. Go reads the clock without libc,
// so libfaketime needs QEMU's user mode in between. Without them, it reports false and only a subtest is skipped.
func (c *cloud) restartAhead(days int) (ok bool) {
	c.t.Helper()
	arch := strings.NewReplacer("amd64", "x86_64", "arm64", "aarch64").Replace(runtime.GOARCH)
	qemu, err := exec.LookPath("qemu-" + arch)
	library, _ := filepath.Glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
	if err != nil || len(library) == 0 {
		c.t.(*testing.T).Run("a wrong clock", func(t *testing.T) { tier.Missing(t, "install qemu-user and libfaketime") })
		return false
	}
	emulator, err := elf.Open(qemu)
	c.must(err)
	defer emulator.Close()
	if emulator.Section(".interp") == nil {
		c.t.(*testing.T).Run("a wrong clock", func(t *testing.T) {
			t.Skip("this qemu-user is linked statically, as in Debian 13, so it cannot preload libfaketime")
		})
		return false
	}
	script := fmt.Sprintf("#!/bin/sh\nLD_PRELOAD=%q FAKETIME=+%dd DONT_FAKE_MONOTONIC=1 exec %q %q \"$@\"\n",
		library[0], days, qemu, c.binary)
	syscall.ForkLock.RLock() // a child of a parallel test must not inherit the open file, or it cannot be executed
	err = os.WriteFile(c.path("ahead"), []byte(script), 0o700)
	syscall.ForkLock.RUnlock()
	c.must(err)
	c.front.stop(syscall.SIGTERM)
	defer func(binary string) { c.binary = binary }(c.binary)
	c.binary = c.path("ahead")
	c.start(c.front)
	return true
}

// awaitExpiry waits until the front end has looked for objects and keys to delete.
func (c *cloud) awaitExpiry() {
	c.t.Helper()
	c.await("expiry has had its turn", func() error {
		out := c.eucad("metrics")
		for _, name := range []string{"life cycles of objects", "buckets of deleted accounts", "KMS keys"} {
			if !strings.Contains(out, `loop_seconds_count{loop="`+name+`"}`) {
				return fmt.Errorf("the loop %q has not run", name)
			}
		}
		return nil
	})
}

// expireAll gives a bucket a lifecycle rule for all objects.
func (a *account) expireAll(bucket, when string) {
	a.c.t.Helper()
	rule := []byte("<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter/><Expiration>" + when +
		"</Expiration></Rule></LifecycleConfiguration>")
	sum := md5.Sum(rule)
	a.call("s3", "PUT", bucket+"?lifecycle=", rule, "Content-MD5="+base64.StdEncoding.EncodeToString(sum[:]))
}

// wrongClock starts the front end once with a clock that is years ahead, while objects are under a lifecycle rule
// and a key can still be saved from deletion.
func (m *model) wrongClock() string {
	o := pick(m, m.objects)
	if o == nil {
		return ""
	}
	a, days := o.owner, 400+m.rand.IntN(3000)
	m.resumeDeletions() // an earlier restore would protect the data
	key, path, data := a.createKey(), bucketOf(a)+"/"+m.name(), randomBytes(m.rand.Uint64(), 40<<10)
	a.putUnder(key, path, data)
	a.kms("ScheduleKeyDeletion", key)
	a.expireAll(bucketOf(a), "<Days>365</Days>")

	did := "skipped"
	if m.restartAhead(days) {
		did = fmt.Sprintf("%d days ahead", days)
		m.awaitExpiry()
		m.crash(m.front)
		doctor, _ := m.try("doctor", "--role", "frontend")
		m.wantParts(doctor, "paused for 7 days", "clock jumped", "eucad deletions resume")
	}

	a.wantObjectData(bucketOf(a)+"/"+o.key, o.data)
	a.kms("CancelKeyDeletion", key)
	a.kms("EnableKey", key)
	a.wantObjectData(path, data)
	a.call("s3", "DELETE", path, nil)
	a.call("s3", "DELETE", bucketOf(a)+"?lifecycle=", nil)
	m.eucad("deletions", "resume")
	return did
}

func TestRestorePausesExpiry(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	c.start(c.front)
	c.awaitExpiry()
	a, data := c.account("admin"), randomBytes(1, 40<<10)
	a.call("s3", "PUT", "/old", nil)
	a.call("s3", "PUT", "/old/report", data)
	a.expireAll("/old", "<Date>2020-01-01T00:00:00Z</Date>")
	out := c.eucad("backup", "--skip-volumes", "--to", c.path("backups"))
	backup := out[strings.LastIndexByte(out, '\n')+1:]
	restore := func(state string, args ...string) {
		t.Helper()
		c.front.stop(syscall.SIGTERM)
		out := c.restoreCloud(args...)
		c.start(c.front)
		c.awaitExpiry()
		a.wantObjectData("/old/report", data)
		c.wantParts(c.eucad("deletions", "status"), state)
		if args[0] != "--take-over" {
			c.wantParts(out, state)
		}
	}
	restore("paused for 7 days", "--rewind", backup)
	restore("is a rehearsal", "--key", c.loseFrontEnd(), backup)
	restore("is a rehearsal", backup) // another backup in the same rehearsal
	_, err := c.try("deletions", "resume")
	c.wantParts(fmt.Sprint(err), "--take-over")
	restore("paused for 7 days", "--take-over")

	c.eucad("deletions", "resume")
	c.crash(c.front)
	c.awaitExpiry()
	_, err = a.rest("s3", "GET", "/old/report", nil)
	c.wantParts(fmt.Sprint(err), "NoSuchKey")
}
