package model

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"eucad/api/admin"
	"eucad/api/sns/email/emailtest"
	"eucad/scripts/tier"
	"eucad/store/sql/postgres/pgtest"
)

// status returns the output of eucad status, after checking its exit status.
func (c *cloud) status(want int, args ...string) string {
	c.t.Helper()
	out, err := c.try(append([]string{"status"}, args...)...)
	got := 0
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		got = exit.ExitCode()
	}
	if got != want {
		c.t.Errorf("eucad status exits with %d, want %d:\n%s", got, want, out)
	}
	return out
}

// startWebhook returns a URL, and a function that waits for a post with a text.
func (c *cloud) startWebhook() (url string, await func(text string) string) {
	posts := make(chan string, 100)
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var m struct{ Text string }
		if json.NewDecoder(r.Body).Decode(&m) == nil {
			posts <- m.Text
		}
	}))
	c.t.Cleanup(server.Close)
	return server.URL + "/hook", func(text string) string {
		c.t.Helper()
		for limit := time.After(3 * time.Minute); ; {
			select {
			case post := <-posts:
				if strings.Contains(post, text) {
					return post
				}
			case <-limit:
				c.t.Fatalf("no notification has %q", text)
			}
		}
	}
}

func TestWarningBeforeAPoolIsFull(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	mail := emailtest.Start(t, nil, false)
	hook, awaitPost := c.startWebhook()
	c.front.args = append(c.front.args, "--notify", "ops@example.org,"+hook, "--smtp", "smtp://user@"+mail.Address,
		"--smtp-from", "cloud@example.org", "--smtp-password-file", mail.PasswordFile)
	leave := c.smallDisk(c.head.dir, 128)
	volume, instance := c.boot().bob.guestVolume(c.imageForBob())
	c.wantParts(c.eucad("status", "--test-notify"), "sent a test to ops@example.org", "sent a test to http://127.0.0.1")

	c.writeMiB(volume, instance, 0, 70)
	leave(18)
	const pool = "the volume pool of zone " + zone
	warning := []string{pool + " is 8", "the account bob holds the most", "have bob delete data, or add space to the pool",
		"the pool is " + c.head.dir}
	c.wantParts(awaitPost(pool), warning...)
	out, _ := c.try("status", "--all")
	c.wantParts(out, warning...)
	c.wantParts(c.eucad("metrics"), `eucad_storage_size_bytes{kind="pool",name="`+zone+`"}`,
		`eucad_storage_used_bytes{kind="objects"`, `eucad_database_bytes{database="store"}`,
		`eucad_database_up{database="store"} 1`)
	c.writeMiB(volume, instance, 70, 72) // nothing is stalled yet

	c.front.stop(syscall.SIGTERM)
	c.start(c.front)
	leave(8)
	c.wantParts(awaitPost(pool), "CRITICAL", pool+" is 9")
	c.wantParts(c.status(2), "CRITICAL: ", "critical: "+pool)
	var about []string
	c.await("the second mail has arrived", func() error {
		for len(mail.Messages) > 0 {
			if body := (<-mail.Messages).Body; strings.Contains(body, pool) {
				about = append(about, body)
			}
		}
		if len(about) != 2 {
			return fmt.Errorf("mails about the pool: %q", about)
		}
		return nil
	})
	c.wantParts(about[0], warning...)
}

func TestStatusWhenNothingAnswers(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	c.wantParts(c.status(2), "no front end answers", "eucad is not running")
	c.boot().eucad("backup", "--to", c.path("backups")+"/")

	thaw := c.freeze(c.head)
	var s admin.CloudStatus
	out, _ := c.try("status", "--json")
	c.must(json.Unmarshal([]byte(out), &s))
	if gaps := fmt.Sprint(s.Gaps); !s.Health.AtLeast(admin.Unknown) || !strings.Contains(gaps, "Volume pool "+zone) ||
		s.Backup == nil || s.Backup.Made.IsZero() || s.Nodes == nil {
		t.Errorf("while the head is frozen: %s", out)
	}
	c.await("the lost host is a finding", func() error {
		if out, _ := c.try("status", "--all"); !strings.Contains(out, "critical: head: ") ||
			!strings.Contains(out, "no volume server of zone "+zone) {
			return errors.New(out)
		}
		return nil
	})
	thaw()

	defer c.freeze(c.front)()
	c.wantParts(c.status(2), "no front end answers", "unknown: the cloud's state: no answer within")
}

func TestDatabaseOutageIsReported(t *testing.T) {
	tier.Require(t, tier.Postgres)
	if !inOwnNetwork(t) {
		return
	}
	c := newCloud(t)
	hook, awaitPost := c.startWebhook()
	c.front.args = append(c.front.args, "--database", pgtest.TCPURLs(t, "127.0.0.2")[0], "--database-gib", "1",
		"--notify", hook)
	c.start(c.front)
	c.await("the status has the database's size", func() error {
		if out, _ := c.try("status"); !strings.Contains(out, "MiB of 1 GiB") {
			return errors.New(out)
		}
		return nil
	})
	defer dropPackets(t, "127.0.0.2", "5432")()
	c.wantParts(c.status(2), "unknown: ")
	c.wantParts(awaitPost("the database is unreachable"), "check PostgreSQL")
	c.wantParts(c.status(2), "the database, since")
}

func TestStatusAfterTheLeaderDies(t *testing.T) {
	tier.Require(t, tier.Postgres)
	t.Parallel()
	c := newFrontEndPair(t)
	leader, _ := c.leader()
	c.hosts[leader].stop(syscall.SIGKILL)
	c.front = c.hosts[1-leader]
	var out string
	c.await("the dead front end is a finding", func() error {
		_ = admin.NewClient(c.front.dir).Call(t.Context(), "POST", "/cloud/checkup", new(any)) // it may not lead yet
		if out, _ = c.try("status", "--all"); !strings.Contains(out, "is down") || strings.Contains(out, "unknown: ") {
			return errors.New(out)
		}
		return nil
	})
	c.wantParts(out, c.hosts[leader].name+": the front end is down")
	if strings.Count(out, "is down") != 1 {
		t.Errorf("it is reported twice:\n%s", out)
	}
}

// BenchmarkStatus compares the CPU time of eucad status in a simulator that has 100,000 instances with that in one that
// has 1,000. It counts the command and the whole simulator, with the round of checks that the command starts when the
// last one is old. Medians leave out the simulator's periodic work.
func BenchmarkStatus(b *testing.B) {
	var total, front [2][]time.Duration
	sims := [2]*simulator{newSimulator(b, ""), newSimulator(b, "")}
	for i, instances := range []int{1000, 100_000} {
		sims[i].fill(instances)
	}
	for b.Loop() {
		for i, s := range sims {
			cmd, before := exec.Command(s.binary, "--dir", s.front.dir, "status"), s.cpuTime()
			var round admin.Checkup
			client := admin.NewClient(s.front.dir)
			s.must(client.Call(b.Context(), "POST", "/cloud/checkup", &round))
			for ; round.Running; time.Sleep(10 * time.Millisecond) {
				s.must(client.Call(b.Context(), "GET", "/cloud/checkup", &round))
			}
			if out, _ := cmd.Output(); !strings.Contains(string(out), "000 running") {
				b.Fatalf("eucad status:\n%s", out)
			}
			used := s.cpuTime() - before
			front[i] = append(front[i], used)
			total[i] = append(total[i], used+cmd.ProcessState.UserTime()+cmd.ProcessState.SystemTime())
		}
	}
	median := func(all []time.Duration) float64 { return slices.Sorted(slices.Values(all))[len(all)/2].Seconds() }
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(1000*median(total[1]), "ms-cpu")
	b.ReportMetric(median(total[1])/median(total[0]), "x-small")
	b.ReportMetric(median(front[1])/median(front[0]), "front-x-small")
}
