package model

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"eucad/scripts/tier"
	"eucad/store/sql/postgres/pgtest"
)

// The newest release's cloud has something of every kind. It moves to PostgreSQL, loses its front end and its
// database, is restored into another database, and moves back to SQLite.
func TestReleasedCloudThroughPostgres(t *testing.T) {
	t.Parallel()
	r := lastRelease
	c, m := unpackRelease(t, r)
	c.useExternalBackend()
	c.startAndRejoin(m)
	c.wantParts(c.eucad("database", "migrate", "--to", pgtest.URL(t)), "copied and verified")
	c.awaitOrphanSearch()
	c.eucad("check", "--deep")
	saved := c.eucad("backup", "--skip-volumes", "--to", c.path("backups"))

	key := c.loseFrontEnd()
	out := c.restoreCloud("--take-over", "--key", key, "--database", pgtest.URL(t), saved)
	if strings.Contains(out, "MISSING") {
		t.Errorf("restore:\n%s", out)
	}
	c.eucad("restore", "--take-over")
	c.start(c.front)
	c.awaitOrphanSearch()
	c.eucad("check", "--deep")

	// As docs/reference/failures.md advises after a loss of commits.
	c.front.stop(syscall.SIGTERM)
	c.restoreCloud("--rewind", c.eucad("backup"))
	c.start(c.front)
	c.awaitOrphanSearch()

	c.eucad("database", "migrate", "--to", "sqlite")
	c.awaitOrphanSearch()
	forgetDeleteOnTermination(m)
	c.verifyRelease(r, m)
}

// The front end is killed at each effect of a migration, in both directions.
func TestMigrationCrashPoints(t *testing.T) {
	tier.Require(t, tier.Long)
	t.Parallel()
	binary, err := crashBinary()
	if err != nil {
		t.Fatal(err)
	}
	// Each mark has its own cloud: every restart adds an audit file, whose upload would add marks without end.
	for n, killed := 1, true; killed && !t.Failed(); n++ {
		killed = false
		t.Run(fmt.Sprint("mark=", n), func(t *testing.T) { killed = killMigrations(t, binary, n) })
	}
}

// killMigrations migrates a new cloud there and back, and kills the front end at the nth mark of each migration. It
// reports whether either had that many.
func killMigrations(t *testing.T, binary string, n int) (killed bool) {
	c := newCloud(t)
	c.binary = binary
	armed, env := c.path("crash"), c.front.env
	start := func() {
		c.front.env = append(env, "EUCAD_CRASH="+armed)
		c.start(c.front)
		c.front.env = env // commands must not count
		c.await("the front end answers", func() error { _, err := c.try("account", "list"); return err })
	}
	start()
	a := c.account("admin")
	a.call("s3", "PUT", "/bucket", nil)
	written := 0
	write := func() {
		written++
		a.ec2("CreateKeyPair", "KeyType=ed25519", fmt.Sprint("KeyName=key-", written))
		a.call("s3", "PUT", fmt.Sprint("/bucket/", written), pattern(uint64(written), 100))
	}
	for _, to := range []string{pgtest.URL(t), "sqlite"} {
		write()
		c.must(os.WriteFile(armed+".new", []byte(strconv.Itoa(n)), 0o600))
		c.must(os.Rename(armed+".new", armed))
		command := exec.Command(c.binary, "--dir", c.front.dir, "database", "migrate", "--to", to)
		c.must(command.Start())
		finished := make(chan error, 1)
		go func() { finished <- command.Wait() }()
		select {
		case <-finished:
		case <-c.front.exited:
			command.Process.Kill() // it may be waiting for the restart
			<-finished
		}
		c.must(os.Remove(armed))
		marks, _ := os.ReadFile(armed + ".log")
		if lines := bytes.Split(bytes.TrimSpace(marks), []byte("\n")); len(lines) >= n {
			t.Logf("killed on the way to %.8s: %s", to, lines[n-1])
			killed = true
		}
		c.front.stop(syscall.SIGKILL)
		start()
		write() // the repeated command must not use a copy from before this
		if _, err := c.try("database", "migrate", "--to", to); err != nil && !strings.Contains(err.Error(), "already in") {
			t.Fatal(err)
		}
		keys, err := a.tryEC2("DescribeKeyPairs")
		c.must(err)
		objects := a.call("s3", "GET", "/bucket", nil)
		got := []int{bytes.Count(keys, []byte("<keyName>")), bytes.Count(objects, []byte("<Key>"))}
		if got[0] != written || got[1] != written {
			t.Fatalf("there are %v keys and objects, want %d of each", got, written)
		}
	}
	c.eucad("check")
	return killed
}
