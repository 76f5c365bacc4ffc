package model

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"eucad/scripts/tier"
	"eucad/store/sql/postgres"
	"eucad/store/sql/postgres/pgtest"
)

// enableCrashes prepares processes for crashAt, from their next start on.
func (c *cloud) enableCrashes(all ...*process) {
	var err error
	c.binary, err = crashBinary()
	c.must(err)
	for _, p := range all {
		p.env = append(slices.Clip(p.env), "EUCAD_CRASH="+c.path(p.name+".crash"))
	}
}

// crashAt has a busy process kill itself at its nth next crash point. Nearly all are just before or after a commit.
func (c *cloud) crashAt(p *process, n int) {
	armed := c.path(p.name + ".crash")
	c.must(errors.Join(os.WriteFile(armed+".new", []byte(strconv.Itoa(n)), 0o600), os.Rename(armed+".new", armed)))
	c.await(p.name+" has crashed", func() error {
		select {
		case <-p.exited:
			return nil
		default:
			return errors.New("it is running")
		}
	})
	log, err := os.ReadFile(armed + ".log")
	c.must(errors.Join(err, os.Remove(armed)))
	points := strings.Split(strings.TrimSpace(string(log)), "\n")
	if len(points) != n {
		c.t.Fatalf("%s has exited by itself: %v", p.name, p.cmd.ProcessState)
	}
	c.t.Log("killed at point", points[n-1])
}

// crashPoint spreads the kills over one turn of all clients.
func crashPoint(round int) int { return 1 + round*7%60 }

func TestTrafficSurvivesKills(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	c.enableCrashes(c.front)
	h := c.recordTraffic(c.startWithBucket())
	for round := range tier.Size(8, 60, 180) {
		c.crashAt(c.front, crashPoint(round))
		c.start(c.front)
		h.awaitProgress()
	}
	h.check()
}

func TestTrafficSurvivesTakeovers(t *testing.T) {
	tier.Require(t, tier.Postgres, tier.Long)
	t.Parallel()
	c := newFrontEndPair(t)
	db, err := c.database.Connect(t.Context(), postgres.Control)
	c.must(err)
	defer db.Close()
	c.enableCrashes(c.hosts...)
	h := c.recordTraffic(c.through(0))
	// takeOver has the clients use the standby while the leader fails.
	takeOver := func(fail func(leader *process) (heal func())) {
		leader, _ := c.leader()
		h.client.Store(c.through(1 - leader))
		h.awaitProgress()
		heal := fail(c.hosts[leader])
		h.awaitProgress()
		heal()
	}
	for range c.hosts { // by handover, after which both have crash points
		takeOver(func(p *process) func() {
			p.stop(syscall.SIGTERM)
			return func() { c.start(p) }
		})
	}
	takeOver(c.freeze)
	for round := range tier.Size(4, 20, 60) {
		takeOver(func(p *process) func() {
			c.crashAt(p, crashPoint(round))
			// This spares the standby the wait for the timeout, which the frozen leader has tested.
			c.must(db.Exec(`UPDATE leader SET holder = '', address = '', beats = beats + 1 WHERE holder = ?`, p.name))
			return func() { c.start(p) }
		})
	}
	h.check()
}

func TestTrafficSurvivesMigrations(t *testing.T) {
	tier.Require(t, tier.Postgres)
	t.Parallel()
	c := newCloud(t)
	h := c.recordTraffic(c.startWithBucket())
	for _, to := range []string{pgtest.URL(t), "sqlite"} {
		c.eucad("database", "migrate", "--to", to)
		h.awaitProgress()
	}
	h.check()
}

// Events that follow the restore of an older store must not pass for ones that were delivered already.
func TestTrafficSurvivesRestores(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	a := c.startWithBucket()
	h := &trafficHistory{c: c, stop: func() {}}
	h.client.Store(a)
	for _, s := range a.newStreams() {
		h.streams = append(h.streams, &streamHistory{stream: s})
	}
	send := func() {
		for _, s := range h.streams {
			s.produce(t.Context(), h.client.Load)
			c.must(s.lastErr)
		}
	}
	kmsKey := a.createSharedKey(a)
	c.must(a.tryJSON(nil, "sqs:SetQueueAttributes", `"QueueUrl": %q, "Attributes": {"KmsMasterKeyId": %q}`,
		a.queueURL("queue"), kmsKey))
	hourly := c.backUpStore()
	a.kms("RotateKeyOnDemand", kmsKey) // the messages need material that the backup lacks
	send()
	alarm := h.streams[slices.IndexFunc(h.streams, func(s *streamHistory) bool { return s.name == "alarm" })]
	c.await("the store's outbox is empty", func() error { return alarm.drain(a) })
	h.streams = append(h.streams, &streamHistory{stream: a.queueStream("newer")})
	send()
	c.wantParts(c.restoreAndStart("--rewind", hourly), "The backup has no messages database; the current one was left",
		"stay with their data", a.arnOf("sqs", "newer"))
	send()

	c.front.stop(syscall.SIGKILL)
	full := c.eucad("backup", "--all", "--to", c.path("backups"))
	c.eucad("backup", "verify", full)
	key := c.loseFrontEnd()
	c.wantParts(c.restoreAndStart("--take-over", "--key", key, full), "The telemetry database is as in the backup")
	send()
	h.check()
}

// Of two queues or log groups with one name, a restore chooses the one whose data it has.
func TestRestoreAfterRecreation(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	a := c.startWithBucket()
	fill := func(item int) (logs stream) {
		logs = a.logStream()
		c.must(errors.Join(a.queueStream("queue").send(a, item), logs.send(a, item)))
		return logs
	}
	logs := fill(1)
	want := func(item int) {
		t.Helper()
		var out struct{ Messages [1]struct{ Body string } }
		c.must(a.tryJSON(&out, "sqs:ReceiveMessage", `"QueueUrl": %q`, a.queueURL("queue")))
		if events := logs.read(a); out.Messages[0].Body != itemText(item) || !slices.Equal(events, []int{item}) {
			t.Errorf("the queue has %v and the log group %v, want item %d", out.Messages, events, item)
		}
	}
	full := c.eucad("backup", "--all", "--to", c.path("backups"))
	c.must(a.tryJSON(nil, "sqs:DeleteQueue", `"QueueUrl": %q`, a.queueURL("queue")))
	c.must(a.tryJSON(nil, "logs:DeleteLogGroup", `"logGroupName": "group"`))
	fill(2)
	c.eucad("account", "create", "bob")
	c.account("bob").queueStream("adoptable")
	c.restoreAndStart("--rewind", full)
	want(2)

	c.front.stop(syscall.SIGTERM)
	for _, name := range append(c.files("front/messages.db*"), c.files("front/telemetry.db*")...) {
		c.must(os.Remove(name))
	}
	c.restoreAndStart("--rewind", full)
	want(1)
}

// A restore of another cloud's backup must neither give that cloud these messages, nor lose them.
func TestMessagesAfterTheWrongBackup(t *testing.T) {
	t.Parallel()
	c, other := newCloud(t), newCloud(t)
	other.startWithBucket()
	a := c.startWithBucket()
	h := &streamHistory{stream: a.queueStream("queue")}
	right := c.backUpStore()
	h.produce(t.Context(), func() *account { return a })
	c.must(h.lastErr)
	c.wantParts(c.restoreAndStart("--key", other.path("front/backup.key"), other.backUpStore()),
		"it belongs to another cloud", "the messages database starts empty")
	c.restoreAndStart("--take-over", "--key", c.files("front/replaced-*/backup.key")[0], right)
	c.must(h.drain(a))
}

// A message depends on the key with which it was sent, whatever its queue uses now.
func TestKeysOfMessages(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	a := c.startWithBucket()
	c.eucad("account", "create", "bob")
	h, queue := &streamHistory{stream: a.queueStream("queue")}, a.arnOf("sqs", "queue")
	hourly := c.backUpStore()
	for _, key := range []string{c.account("bob").createSharedKey(a), ""} {
		c.must(a.tryJSON(nil, "sqs:SetQueueAttributes", `"QueueUrl": %q, "Attributes": {"KmsMasterKeyId": %q}`,
			a.queueURL("queue"), key))
		h.produce(t.Context(), func() *account { return a })
		c.must(h.lastErr)
	}
	_, err := c.try("account", "delete", "--now", "--yes", "bob")
	c.wantParts(fmt.Sprint(err), "the queue "+queue)
	c.wantCheckPasses()

	c.loseStore()
	c.restoreAndStart(hourly)
	for _, command := range [][]string{{"check"}, {"backup", "--all", "--to", c.path("backups")}} {
		_, err = c.try(command...)
		c.wantParts(fmt.Sprint(err), "messages in "+queue)
	}
	c.must(a.tryJSON(nil, "sqs:PurgeQueue", `"QueueUrl": %q`, a.queueURL("queue")))
	c.wantCheckPasses()
}

// A notification needs its topic's key until it is delivered.
func TestKeysOfPendingNotifications(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	a := c.startWithBucket()
	c.eucad("account", "create", "bob")
	bob := c.account("bob")
	key, topic := bob.createSharedKey(a), a.arnOf("sns", "topic")
	a.queueStream("queue")
	c.must(a.trySNS("CreateTopic", "Name=topic", "Attributes.entry.1.key=KmsMasterKeyId", "Attributes.entry.1.value="+key))
	c.must(a.trySNS("Publish", "TopicArn="+topic, "Message=caches the publisher's data key"))
	bob.kms("DisableKey", key)
	c.must(a.trySNS("Subscribe", "TopicArn="+topic, "Protocol=sqs", "Endpoint="+a.arnOf("sqs", "queue")))
	c.must(a.trySNS("Publish", "TopicArn="+topic, "Message=waits for the key"))
	_, err := c.try("account", "delete", "--now", "--yes", "bob")
	c.wantParts(fmt.Sprint(err), "a pending notification from "+topic, key)

	c.must(a.trySNS("DeleteTopic", "TopicArn="+topic))
	c.eucad("account", "delete", "--now", "--yes", "bob")
}
