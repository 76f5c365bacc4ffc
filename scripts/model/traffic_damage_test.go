package model

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"

	"eucad/scripts/tier"
	"eucad/store/sql/sqlite"
)

func (a *account) sendItems(s stream, n int) stream {
	for item := range n {
		a.c.must(s.send(a, item))
	}
	return s
}

// archivedLogs returns a stream of 24 events, most of which are in the object store.
func (a *account) archivedLogs() stream {
	s := a.sendItems(a.logStream(), 24)
	a.c.crash(a.c.front) // a start compacts at once
	a.c.await("a chunk is archived", func() error {
		return a.c.inDatabase("telemetry.db", func(db *sqlite.Conn) error {
			return db.Row(`SELECT id FROM traffic_chunk EXCEPT SELECT id FROM traffic_chunk_data`).Scan(new(string))
		})
	})
	return s
}

func TestAcceptKeepsArchivedLogs(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	a := c.startWithBucket()
	logs, name := a.archivedLogs(), c.path("front/telemetry.db")
	withoutDatabase := func(meanwhile func()) {
		c.front.stop(syscall.SIGTERM)
		c.must(os.Rename(name, name+".away"))
		c.eucad("storage", "accept", "telemetry", "--yes")
		c.start(c.front)
		c.must(a.metricStream().send(a, 1))
		c.awaitOrphans("telemetry-chunks")
		meanwhile()
		c.front.stop(syscall.SIGTERM)
		c.must(os.Rename(name+".away", name))
		c.start(c.front)
	}
	withoutDatabase(func() { c.wantOutput("check", "note +the telemetry database does not reference") })
	if got := logs.read(a); len(got) != 24 {
		t.Errorf("the events are %v, want 24", got)
	}

	withoutDatabase(func() { c.eucad("orphan", "remove", "--yes", "telemetry-chunks") })
	c.wantFailure("the object store lacks", "backup", "--all", "--to", c.path("backups"))
	c.wantParts(c.eucad("storage", "repair", "telemetry", "--yes"), "dropped log events")
	c.must(logs.send(a, 24))
	if got := logs.read(a); len(got) == 0 || len(got) > 24 {
		t.Errorf("after the repair, the events are %v", got)
	}
	c.eucad("check", "--deep")
}

func TestRepairOfZeroedPage(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	a := c.startWithBucket()
	a.queueStream("queue")
	var sent [100]struct{ MessageId string }
	for i := range sent {
		c.must(a.tryJSON(&sent[i], "sqs:SendMessage", `"QueueUrl": %q, "MessageBody": "%500d"`, a.queueURL("queue"), i))
	}
	c.front.stop(syscall.SIGTERM)
	intact := map[string]bool{}
	c.editFile(c.path("front/messages.db"), func(b []byte) []byte {
		page := b[bytes.Index(b, []byte(sent[50].MessageId))/4096*4096:][:4096]
		for _, m := range sent {
			if !bytes.Contains(page, []byte(m.MessageId)) {
				intact[m.MessageId] = true
			}
		}
		clear(page)
		return b
	})
	c.start(c.front)
	c.wantFailure("stop eucad, and run eucad storage repair messages", "storage", "repair", "messages", "--yes")
	c.front.stop(syscall.SIGTERM)
	c.eucad("storage", "repair", "messages", "--dry-run")
	c.wantFailure("eucad storage repair messages", "check")
	said := c.eucad("storage", "repair", "messages", "--yes")
	c.wantParts(said, fmt.Sprintf("dropped %d of the messages in %s", len(sent)-len(intact), a.arnOf("sqs", "queue")))
	c.start(c.front)
	for range 10 {
		var out struct{ Messages []struct{ MessageId string } }
		c.must(a.tryJSON(&out, "sqs:ReceiveMessage", `"QueueUrl": %q, "MaxNumberOfMessages": 10, "VisibilityTimeout": 600`,
			a.queueURL("queue")))
		for _, m := range out.Messages {
			delete(intact, m.MessageId)
		}
	}
	if len(intact) > 0 {
		t.Errorf("%d intact messages were not received", len(intact))
	}
	c.must(a.tryJSON(nil, "sqs:PurgeQueue", `"QueueUrl": %q`, a.queueURL("queue")))
	c.eucad("check", "--deep")
}

func TestDamagedMessageDoesNotBlockItsGroup(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	a := c.startWithBucket()
	a.sendItems(a.queueStream("queue.fifo"), 3) // encrypted by default
	var id string
	c.must(c.inDatabase("messages.db", func(db *sqlite.Conn) error {
		var data []byte
		c.must(db.Row(`SELECT message_id, data FROM sqs_body ORDER BY seq LIMIT 1`).Scan(&id, &data))
		data[len(data)-1] ^= 1
		return db.Exec(`UPDATE sqs_body SET data = ? WHERE message_id = ?`, data, id)
	}))
	if got, err := a.peek("queue.fifo"); len(got) != 2 || got[id] != "" {
		t.Errorf("received %v, %v; want the two intact messages", got, err)
	}
	c.awaitDoctor("the message " + id)
}

func TestDeletedWriteAheadLogIsReported(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	a := c.startWithBucket()
	queue := a.sendItems(a.queueStream("queue"), 1)
	c.crash(c.front)
	a.sendItems(queue, 5)
	c.front.stop(syscall.SIGKILL)
	c.must(os.Remove(c.path("front/messages.db-wal")))
	c.wantFailure("-wal file was deleted", "check")
	c.start(c.front)
	c.awaitDoctor("-wal file was deleted")
	c.crash(c.front)
	c.wantFailure("-wal file was deleted", "check")
	c.wantParts(c.eucad("storage", "repair", "messages", "--yes"), "dropped writes after")
	c.eucad("check")
}

func TestForeignDatabaseCanBeReplaced(t *testing.T) {
	tier.Require(t, tier.Long)
	t.Parallel()
	c, other := newCloud(t), newCloud(t)
	a := c.startWithBucket()
	for _, a := range []*account{a, other.startWithBucket()} {
		a.sendItems(a.queueStream("queue"), 1)
	}
	other.front.stop(syscall.SIGTERM)
	full := c.eucad("backup", "--all", "--to", c.path("backups"))
	misplace := func() {
		c.front.stop(syscall.SIGTERM)
		foreign, err := os.ReadFile(other.path("front/messages.db"))
		c.must(errors.Join(err, os.WriteFile(c.path("front/messages.db"), foreign, 0o600)))
	}
	want := func(n int) {
		if got, err := a.peek("queue"); len(got) != n || err != nil {
			t.Errorf("received %v, %v; want %d messages", got, err, n)
		}
		c.eucad("check")
	}
	misplace()
	c.wantParts(c.restoreAndStart(full), "it belongs to another cloud")
	want(1)
	misplace()
	c.restoreAndStart("--database-only", "messages", full)
	want(1)
	misplace()
	c.eucad("storage", "accept", "messages", "--yes")
	c.start(c.front)
	want(0)

	// Earlier releases recorded no cloud.
	c.must(other.inDatabase("messages.db",
		func(db *sqlite.Conn) error { return db.Exec(`DELETE FROM traffic_identity`) }))
	misplace()
	c.start(c.front)
	_, err := a.peek("queue")
	c.wantParts(fmt.Sprint(err), "database is not its own")
}

// Data outlives the rows that say whose it is and how much there is.
func TestRepairRebuildsBookkeeping(t *testing.T) {
	tier.Require(t, tier.Long)
	t.Parallel()
	c := newCloud(t)
	a := c.startWithBucket()
	logs, metric := a.archivedLogs(), a.sendItems(a.metricStream(), 3)
	queue := a.sendItems(a.queueStream("queue.fifo"), 3)
	lose := func(name, tables string) string {
		c.front.stop(syscall.SIGTERM)
		var roots []int
		c.must(c.inDatabase(name+".db", func(db *sqlite.Conn) (err error) {
			for table := range strings.FieldsSeq(tables + " traffic_use traffic_counter traffic_identity migration") {
				roots = append(roots, 0)
				c.must(db.Row(`SELECT rootpage FROM sqlite_schema WHERE name = ?`, table).Scan(&roots[len(roots)-1]))
			}
			return nil
		}))
		c.editFile(c.path("front", name+".db"), func(b []byte) []byte {
			for _, n := range roots {
				clear(b[(n-1)*4096:][:4096])
			}
			return b
		})
		return c.eucad("storage", "repair", name, "--yes")
	}
	c.wantParts(lose("messages", "sqs_backlog sqs_message"), "requeued 3 of the messages")
	lose("telemetry", "logs_content traffic_chunk series_state")
	c.start(c.front)
	c.must(errors.Join(logs.send(a, 24), queue.send(a, 3)))
	messages, err := a.peek("queue.fifo")
	if events, points := logs.read(a), metric.read(a); len(messages) != 4 || len(events) != 25 || len(points) != 2 {
		t.Errorf("there are the messages %v (%v), the events %v and the points %v", messages, err, events, points)
	}
	c.wantParts(lose("telemetry", "logs_stream"), "it is now recovered-1")
	c.eucad("check", "--deep")
}
