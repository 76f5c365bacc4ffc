package application

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	cloudwatch "eucad/api/cloudwatch/wire"
	"eucad/api/messaging"
	"eucad/api/service/servicetest"
	"eucad/api/sqs/wire"
	"eucad/roles/sim"
	"eucad/store"
	"eucad/store/base/clock"
	"eucad/store/cloud"
	"eucad/store/module/deletion"
	"eucad/store/traffic"
)

type object = map[string]any

func pairs(members ...any) object {
	o := object{}
	for pair := range slices.Chunk(members, 2) {
		o[pair[0].(string)] = pair[1]
	}
	return o
}

// messagingSite is a cloud whose calendar a test can set. Its messages database must be consistent in the end.
type messagingSite struct {
	*servicetest.Site
	t      testing.TB
	dir    string
	sqlite bool
	ahead  atomic.Int64
}

func newMessagingSite(t testing.TB, change ...func(*sim.Options)) *messagingSite {
	s := &messagingSite{t: t}
	s.Site = servicetest.New(t, append(change, func(o *sim.Options) {
		s.dir, s.sqlite, o.Config.Endpoint = o.Config.Dir, o.Config.Database == "", "http://localhost"
		o.Clock = clock.WithWall(o.Clock, func() time.Time { return time.Now().Add(time.Duration(s.ahead.Load())) })
	})...)
	t.Cleanup(func() {
		if db := s.FrontEnd().Messages; s.sqlite && db.Exists() {
			if problems, err := db.Check(context.Background(), s.dir); len(problems) > 0 || err != nil {
				t.Errorf("eucad check: %q, %v", problems, err)
			}
		}
	})
	return s
}

// play runs a test in virtual time.
func play(t *testing.T, test func(s *messagingSite)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { test(newMessagingSite(t)) })
}

func sleep(seconds time.Duration) {
	time.Sleep(seconds * time.Second)
	synctest.Wait()
}

func (s *messagingSite) equal(what string, got, want any) {
	s.t.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		s.t.Fatalf("%s = %.300v, want %v", what, fmt.Sprint(got), want)
	}
}

func (s *messagingSite) restart() {
	s.Must(s.Stop())
	s.Must(s.Start(s.t.Context()))
}

// confirmClock is the operator's answer to a jump of the clock.
func (s *messagingSite) confirmClock() {
	_, err := deletion.Watch(s.t.Context(), s.FrontEnd().DB()).Resume(s.t.Context(), false)
	s.Must(err)
}

func (s *messagingSite) changeAccount(change func(*cloud.Account)) {
	s.Must(s.Write(s.t.Context(), func(ctx context.Context, tx store.Tx) error {
		a, _, err := store.Accounts.Find(ctx, tx, s.Root.Account)
		change(&a)
		return errors.Join(err, store.Accounts.Put(ctx, tx, a))
	}))
}

func (s *messagingSite) limit(kind string, n int64) {
	s.changeAccount(func(a *cloud.Account) { a.Limits.Set = map[string]int64{kind: n} })
}

func (s *messagingSite) rows(table string) (n int) {
	s.Must(s.FrontEnd().Messages.Read(s.t.Context(), func(rx traffic.Rx) error {
		return rx.Row(`SELECT COUNT(*) FROM ` + table).Scan(&n)
	}))
	return n
}

// stores reports whether a text is in any file of the cloud or, on PostgreSQL, in the row of a message.
func (s *messagingSite) stores(text string) (found bool) {
	s.Must(filepath.WalkDir(s.dir, func(path string, _ os.DirEntry, _ error) error {
		b, _ := os.ReadFile(path) // directories have no content
		found = found || bytes.Contains(b, []byte(text))
		return nil
	}))
	if !s.sqlite {
		s.Must(s.FrontEnd().Messages.Read(s.t.Context(), func(rx traffic.Rx) error {
			all, err := traffic.Column[[]byte](rx, `SELECT data FROM sqs_body UNION ALL SELECT body FROM delivery`)
			found = found || bytes.Contains(slices.Concat(all...), []byte(text))
			return err
		}))
	}
	return found
}

// metric returns the sum and the maximum of a metric of the queue or topic with that ARN, in the last hour.
func (s *messagingSite) metric(arn, name string) (sum, maximum float64) {
	s.t.Helper()
	parts, now := strings.Split(arn, ":"), s.FrontEnd().DB().Now().Unix()
	dimension := object{"Name": map[string]string{"sqs": "QueueName", "sns": "TopicName"}[parts[2]], "Value": parts[5]}
	var out cloudwatch.GetMetricStatisticsOutput
	s.Root.JSON("cloudwatch:GetMetricStatistics", messaging.JSON(object{"Namespace": "AWS/" + strings.ToUpper(parts[2]),
		"MetricName": name, "Dimensions": []any{dimension}, "StartTime": now - 3600, "EndTime": now + 60, "Period": 60,
		"Statistics": []string{"Sum", "Maximum"}})).Decode(&out)
	for _, p := range out.Datapoints {
		sum, maximum = sum+*p.Sum, max(maximum, *p.Maximum)
	}
	return sum, maximum
}

func (s *messagingSite) wantSums(arn string, want map[string]int) {
	s.t.Helper()
	for name, n := range want {
		sum, _ := s.metric(arn, name)
		s.equal(name, sum, n)
	}
}

func sqsCall(c *servicetest.Client, action string, members ...any) *servicetest.Response {
	return c.JSON("sqs:"+action, messaging.JSON(pairs(members...)))
}

func allow(action, resource string, more ...string) string {
	return servicetest.Policy(strings.Join(append(more, `"Effect": "Allow"`, `"Action": "`+action+`"`,
		`"Resource": "`+resource+`"`), ", "))
}

// A queue is one as a client uses it.
type queue struct {
	*messagingSite
	c        *servicetest.Client
	url, arn string
}

func (s *messagingSite) queue(name string, attributes ...any) queue {
	s.t.Helper()
	return s.queueOf(s.Root, name, attributes...)
}

func (s *messagingSite) queueOf(c *servicetest.Client, name string, attributes ...any) queue {
	s.t.Helper()
	if strings.HasSuffix(name, ".fifo") {
		attributes = append([]any{"FifoQueue", "true", "ContentBasedDeduplication", "true"}, attributes...)
	}
	url := sqsCall(c, "CreateQueue", "QueueName", name, "Attributes", pairs(attributes...)).OK().Field("QueueUrl")
	return queue{s, c, url, "arn:aws:sqs:test-1:" + c.Account + ":" + name}
}

func (q queue) as(c *servicetest.Client) queue { return queue{q.messagingSite, c, q.url, q.arn} }

func (q queue) call(action string, members ...any) *servicetest.Response {
	return sqsCall(q.c, action, append([]any{"QueueUrl", q.url}, members...)...)
}

func (q queue) set(attributes ...any) *servicetest.Response {
	return q.call("SetQueueAttributes", "Attributes", pairs(attributes...))
}

func (q queue) attributes() *servicetest.Response {
	return q.call("GetQueueAttributes", "AttributeNames", []string{"All"})
}

func (q queue) wantCounts(visible, inFlight, delayed int) {
	q.t.Helper()
	q.attributes().OK(fmt.Sprintf(`Messages":"%d"`, visible), fmt.Sprintf(`NotVisible":"%d"`, inFlight),
		fmt.Sprintf(`Delayed":"%d"`, delayed))
}

func (q queue) send(body string, members ...any) *servicetest.Response {
	return q.call("SendMessage", append(members, "MessageBody", body)...)
}

// fill sends each word. Its first letter is its group.
func (q queue) fill(words string) {
	q.t.Helper()
	for batch := range slices.Chunk(strings.Fields(words), 10) {
		var entries []object
		for i, word := range batch {
			entries = append(entries, object{"Id": fmt.Sprint(i), "MessageBody": word, "MessageGroupId": word[:1]})
		}
		q.call("SendMessageBatch", "Entries", entries).OK(`"Failed":[]`)
	}
}

func (q queue) receive(members ...any) []wire.Message {
	q.t.Helper()
	var out wire.ReceiveMessageOutput
	q.call("ReceiveMessage", append([]any{"MaxNumberOfMessages", 10, "AttributeNames", []string{"All"},
		"MessageAttributeNames", []string{"All"}}, members...)...).Decode(&out)
	return out.Messages
}

// want receives once, and compares the bodies.
func (q queue) want(words string, members ...any) []wire.Message {
	q.t.Helper()
	all := q.receive(members...)
	var bodies []string
	for _, m := range all {
		bodies = append(bodies, *m.Body)
	}
	q.equal("the messages of "+q.arn, strings.Join(bodies, " "), words)
	return all
}

func (q queue) delete(m wire.Message) *servicetest.Response {
	return q.call("DeleteMessage", "ReceiptHandle", m.ReceiptHandle)
}

func (q queue) hide(m wire.Message, seconds int) *servicetest.Response {
	return q.call("ChangeMessageVisibility", "ReceiptHandle", m.ReceiptHandle, "VisibilityTimeout", seconds)
}
