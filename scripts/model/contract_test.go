package model

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"eucad/scripts/tier"
	"eucad/store/sql/postgres"
	"eucad/store/sql/postgres/pgtest"
	"eucad/store/sql/sqlite"
)

// A dataKind is one kind of stored data, with two items: 0 gets damaged, and 1 must not suffer from that.
type dataKind struct {
	name    string
	repair  string // the argument of eucad storage repair
	storage string // what has its identity, in the state directory
	table   string // and column, where its items are in a database
	column  string

	// fill stores the items. It returns what messages call item 0, and a function that reads an item.
	fill func(a *account) (label string, read func(item int) (string, error))
}

// payment is the content of an item. Damage turns that of item 0 into "pay-900".
func payment(item int) string { return fmt.Sprintf("pay-%d00", item+1) }

var dataKinds = []dataKind{
	{"objects", "objects", "objects", "", "", fillObjects},
	{"snapshots", "snapshots", "objects/blobs", "", "", fillSnapshots},
	{"messages", "messages", "messages.db", "sqs_body", "data", fillMessages},
	{"logs", "telemetry", "telemetry.db", "logs_segment", "data", fillLogs},
	{"metrics", "telemetry", "telemetry.db", "series_set", "tail", fillMetrics},
}

func fillObjects(a *account) (string, func(int) (string, error)) {
	for item := range 2 {
		a.call("s3", "PUT", "/bucket/"+itemText(item), fmt.Appendf(nil, "%-50000s", payment(item)))
	}
	return "bucket/item-0", func(item int) (string, error) {
		body, err := a.rest("s3", "GET", "/bucket/"+itemText(item), nil)
		return strings.TrimSpace(string(body)), err
	}
}

func fillSnapshots(a *account) (string, func(int) (string, error)) {
	id := a.putSnapshot(disk{gib: 1}.write(0, []byte(payment(0))).write(blockSize, []byte(payment(1))), false)
	return id, func(item int) (string, error) {
		got, err := a.readSnapshot(id)
		return strings.TrimRight(string(got.blocks[int64(item)]), "\x00"), err
	}
}

func fillMessages(a *account) (string, func(int) (string, error)) {
	a.c.must(a.tryJSON(nil, "sqs:CreateQueue", `"QueueName": "queue", "Attributes": {"SqsManagedSseEnabled": "false"}`))
	var sent [2]struct{ MessageId string }
	for item := range sent {
		a.c.must(a.tryJSON(&sent[item], "sqs:SendMessage", `"QueueUrl": %q, "MessageBody": %q`, a.queueURL("queue"),
			payment(item)))
	}
	return sent[0].MessageId, func(item int) (string, error) {
		bodies, err := a.peek("queue")
		return bodies[sent[item].MessageId], err
	}
}

// peek returns the bodies of up to ten messages by their IDs, and leaves them visible.
func (a *account) peek(queue string) (map[string]string, error) {
	var out struct {
		Messages []struct{ MessageId, Body string }
	}
	err := a.tryJSON(&out, "sqs:ReceiveMessage", `"QueueUrl": %q, "MaxNumberOfMessages": 10, "VisibilityTimeout": 0`,
		a.queueURL(queue))
	bodies := map[string]string{}
	for _, m := range out.Messages {
		bodies[m.MessageId] = m.Body
	}
	return bodies, err
}

// firstBatch selects the row of item 0.
const firstBatch = "id = (SELECT min(id) FROM logs_segment)"

func fillLogs(a *account) (string, func(int) (string, error)) {
	const names = `"logGroupName": "group", "logStreamName": "stream"`
	a.logStream()
	start := time.Now().UnixMilli()
	for item := range 2 {
		a.c.must(a.tryJSON(nil, "logs:PutLogEvents", names+`, "logEvents": [{"timestamp": %d, "message": %q}]`,
			start+int64(item), payment(item)))
	}
	return a.arnOf("logs", "log-group:group"), func(item int) (string, error) {
		var out struct{ Events [1]struct{ Message string } }
		at := start + int64(item)
		err := a.tryJSON(&out, "logs:GetLogEvents", names+`, "startTime": %d, "endTime": %d`, at, at+1)
		return out.Events[0].Message, err
	}
}

func fillMetrics(a *account) (string, func(int) (string, error)) {
	at := time.Now().Unix()
	for item := range 2 {
		a.c.must(a.tryJSON(nil, "monitoring:PutMetricData", `"Namespace": %q,
			"MetricData": [{"MetricName": %q, "Timestamp": %d, "Value": 7}]`, itemText(item), payment(item), at))
	}
	return "item-0", func(item int) (string, error) {
		var listed struct {
			Metrics [1]struct{ MetricName string }
		}
		var out struct{ Datapoints [1]struct{ Sum float64 } }
		err := errors.Join(a.tryJSON(&listed, "monitoring:ListMetrics", `"Namespace": %q`, itemText(item)),
			a.tryJSON(&out, "monitoring:GetMetricStatistics", `"Namespace": %q, "MetricName": %q, "Period": 60,
				"Statistics": ["Sum"], "StartTime": %d, "EndTime": %d`, itemText(item), payment(item), at-120, at+120))
		name := listed.Metrics[0].MetricName
		if (name != "") != (out.Datapoints[0].Sum == 7) {
			return fmt.Sprint(listed, out), err
		}
		return name, err
	}
}

// filled is a cloud with the items of one kind.
type filled struct {
	*cloud
	dataKind
	label string
	read  func(int) (string, error)
}

func (k dataKind) newCloud(t *testing.T, args ...string) *filled {
	f := &filled{cloud: newCloud(t), dataKind: k}
	f.front.args = slices.Concat(f.front.args, args, []string{"--unencrypted-buckets"})
	f.label, f.read = k.fill(f.startWithBucket())
	return f
}

func (f *filled) wantItem(item int) {
	f.t.Helper()
	if got, err := f.read(item); got != payment(item) || err != nil {
		f.t.Errorf("item %d is %q, %v; want %q", item, got, err, payment(item))
	}
}

func (f *filled) wantNotServed() {
	f.t.Helper()
	if got, err := f.read(0); got != "" && err == nil {
		f.t.Errorf("the damaged item is served as %q", got)
	}
}

// wantRepair follows an operator from the damage of item 0 to a healthy cloud.
func (f *filled) wantRepair() {
	backUp := []string{"backup", "--all", "--to", f.path("backups")}
	_, err := f.try("check", "--deep")
	f.wantParts(fmt.Sprint(err), f.label, "eucad storage repair "+f.repair)
	if f.table != "" {
		f.wantParts(fmt.Sprint(err), "eucad restore --database-only "+f.repair)
	}
	f.wantFailure("incomplete", backUp...)
	f.wantParts(f.eucad("storage", "repair", f.repair, "--dry-run"), "would have dropped", f.label)
	f.wantNotServed()
	f.wantFailure(f.label, "check", "--deep")

	said := f.eucad("storage", "repair", f.repair, "--yes")
	if strings.Count(said, "\n") != 1 || !strings.Contains(said, f.label) {
		f.t.Errorf("the repair should name only %s:\n%s", f.label, said)
	}
	f.wantNotServed()
	f.wantItem(1)
	f.eucad("check", "--deep")
	f.eucad(backUp...)
	f.wantParts(f.eucad("audit"), "RepairStorage")
}

// editFile changes a file in place.
func (c *cloud) editFile(name string, edit func([]byte) []byte) {
	b, err := os.ReadFile(name)
	c.must(err)
	c.must(os.WriteFile(name, edit(b), 0o600))
}

// wantForeignRefused puts another cloud's storage in the place of a stopped cloud's own, and then undoes that.
func (f *filled) wantForeignRefused(other *filled) {
	own, foreign := f.path("front", f.storage), other.path("front", f.storage)
	other.front.stop(syscall.SIGTERM)
	f.must(errors.Join(os.Rename(own, own+".away"), os.Rename(foreign, own)))
	if f.table == "" {
		f.wantFailure("is not the one", "check")
		f.wantStartRefused("is not the one")
	} else {
		f.start(f.front)
		_, err := f.read(1)
		f.wantParts(fmt.Sprint(err), "database is not its own")
		for _, command := range []string{"check", "storage repair " + f.repair + " --yes",
			"backup --all --to " + f.path("foreign")} {
			f.wantFailure("belongs to another cloud", strings.Fields(command)...)
		}
		f.front.stop(syscall.SIGTERM)
	}
	f.must(errors.Join(os.RemoveAll(own), os.Rename(own+".away", own)))
}

// Each kind of stored data has an identity, checksums and a repair.
func TestStoredDataContract(t *testing.T) {
	t.Parallel()
	for _, k := range dataKinds {
		t.Run(k.name, func(t *testing.T) {
			t.Parallel()
			f := k.newCloud(t)
			f.wantItem(0)
			f.front.stop(syscall.SIGTERM)
			f.wantForeignRefused(k.newCloud(t))
			files := f.files("front/objects/blobs/*/*")
			if k.table != "" {
				files = f.files("front/" + k.storage)
			}
			for _, name := range files {
				f.editFile(name, func(b []byte) []byte { return bytes.ReplaceAll(b, []byte(payment(0)), []byte("pay-900")) })
			}
			if k.name == "logs" { // they are encrypted
				f.editDatabase(files[0], `UPDATE logs_segment SET data = CAST(substr(data, 1, length(data) - 4) || 'lost' AS BLOB)
					WHERE `+firstBatch)
			}
			f.start(f.front)
			f.wantRepair()
		})
	}
}

func TestStoredDataContractOnPostgres(t *testing.T) {
	tier.Require(t, tier.Postgres)
	t.Parallel()
	for _, k := range dataKinds {
		t.Run(k.name, func(t *testing.T) {
			url := pgtest.URL(t)
			f := k.newCloud(t, "--database", url)
			for _, name := range f.files("front/objects/blobs/*/*") {
				f.editFile(name, func(b []byte) []byte { return bytes.ReplaceAll(b, []byte(payment(0)), []byte("pay-900")) })
			}
			if k.table != "" {
				db, err := postgres.Parse(url, "")
				f.must(err)
				c, err := db.Connect(t.Context(), postgres.Schema("eucad_"+k.repair))
				f.must(err)
				defer c.Close()
				where := fmt.Sprintf(`position(CAST('%s' AS bytea) IN %s) > 0`, payment(0), k.column)
				if k.name == "logs" { // they are encrypted
					where = firstBatch
				}
				f.must(c.Exec(fmt.Sprintf(`UPDATE %s SET %s = set_byte(%[2]s, 1, get_byte(%[2]s, 1) # 1) WHERE %s`,
					k.table, k.column, where)))
			}
			f.wantRepair()
		})
	}
}

// inDatabase calls fn with a SQLite file of the front end.
func (c *cloud) inDatabase(name string, fn func(*sqlite.Conn) error) error {
	db, err := sqlite.Open(c.path("front", name), time.Minute)
	c.must(err)
	return errors.Join(fn(db), db.Close())
}
