package lambda

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"eucad/api/lambda/lambdatest"
	"eucad/api/lambda/wire"
)

const (
	soon       = 5 * time.Second
	visibility = 30 * time.Second // SQS's default
)

func TestQueueBatches(t *testing.T) {
	inSite(t, func(s *site) {
		s.addNode("n1", 4)
		var answer atomic.Value // "" fails, and BAD becomes the ID of the message "bad"
		answer.Store("null")
		f, q := s.record("f", func(c lambdatest.Call) ([]byte, error) {
			text := answer.Load().(string)
			for _, r := range recordsOf(c.Payload) {
				text = strings.ReplaceAll(text, strings.ToUpper(r.Body[:min(3, len(r.Body))]), r.MessageID)
			}
			if text == "" {
				return nil, errors.New("failed")
			}
			return []byte(text), nil
		}), s.addQueue("q")
		update := func(in wire.UpdateEventSourceMappingInput) {
			s.send(&in).OK()
			time.Sleep(21 * time.Second) // for the next poll
		}
		id := f.mapQueue(q, wire.CreateEventSourceMappingInput{FunctionResponseTypes: []string{"ReportBatchItemFailures"}})
		s.call("sqs:SendMessage", members{"QueueUrl": q, "MessageBody": "one",
			"MessageAttributes": members{"b": members{"DataType": "Binary", "BinaryValue": []byte{1}}}}).OK()
		f.wantCall(`"body":"one","eventSource":"aws:sqs","eventSourceARN":"`+q, `"ApproximateReceiveCount":"1"`,
			`"md5OfBody":"f97c5d29941bfb1b2fdab0874906ab82"`, `"awsRegion":"test-1"`, `"receiptHandle":"`,
			`{"b":{"binaryListValues":[],"binaryValue":"AQ==","dataType":"Binary","stringListValues":[]}}`)
		s.push(q, "two")
		f.wantCall(`"md5OfMessageAttributes":null,"messageAttributes":{}`)
		s.wantBacklog(q, 0)

		answer.Store("")
		s.push(q, "good", "bad")
		f.wantBatches(soon, "good bad")
		for _, malformed := range []string{"{", `{"batchItemFailures": [{"itemIdentifier": "unknown"}]}`} {
			answer.Store(malformed)
			f.wantBatches(visibility, "good bad")
		}
		answer.Store(`{"batchItemFailures": [{"itemIdentifier": "BAD"}]}`)
		f.wantBatches(visibility, "good bad")
		answer.Store(`{"batchItemFailures": []}`)
		f.wantBatches(visibility, "bad")
		s.wantBacklog(q, 0)

		update(wire.UpdateEventSourceMappingInput{UUID: id, BatchSize: new(int64(12)),
			MaximumBatchingWindowInSeconds: new(int64(10)), FilterCriteria: &wire.FilterCriteria{Filters: []wire.Filter{
				{Pattern: new(`{"body": {"n": [{"numeric": [">", 1]}]}}`)}, {Pattern: new(`{"body": [{"prefix": "x"}]}`)}}}})
		s.push(q, `{"n":1}`, `{"n":2}`, "y")
		f.wantNoCall(soon)
		s.push(q, "x")
		f.wantBatches(2*soon, `{"n":2} x`)
		s.push(q, slices.Repeat([]string{"x"}, 13)...)
		f.wantBatches(time.Second, strings.Repeat("x ", 11)+"x")
		f.wantBatches(3*soon, "x")
		s.wantBacklog(q, 0)

		// Quotes double in the event, so that only six of these fit.
		s.send(&wire.UpdateEventSourceMappingInput{UUID: id, Enabled: new(false)}).OK()
		large := "x" + strings.Repeat(`"`, 500_000)
		for range 7 {
			s.push(q, large)
		}
		f.wantNoCall(visibility)
		s.send(&wire.UpdateEventSourceMappingInput{UUID: id, Enabled: new(true),
			FilterCriteria: &wire.FilterCriteria{}}).OK()
		f.wantBatches(soon, strings.Repeat(large+" ", 5)+large, large)
		s.wantBacklog(q, 0)
	})
}

func TestQueueConcurrencyAndOrder(t *testing.T) {
	inSite(t, func(s *site) {
		s.addNode("n1", 8)
		var mu sync.Mutex
		var running, most int
		var handled []string
		failed := false
		f := s.record("f", func(c lambdatest.Call) ([]byte, error) {
			mu.Lock()
			running++
			most = max(most, running)
			mu.Unlock()
			time.Sleep(soon)
			mu.Lock()
			defer mu.Unlock()
			running--
			body := recordsOf(c.Payload)[0].Body
			if body == "a1" && !failed {
				failed = true
				return nil, errors.New("once")
			}
			handled = append(handled, body)
			return nil, nil
		})
		q, one := s.addQueue("q"), new(int64(1))
		burst := func(n, want int) {
			s.t.Helper()
			s.push(q, slices.Repeat([]string{"x"}, n)...)
			calls := len(f.take(25 * time.Second))
			mu.Lock()
			defer mu.Unlock()
			if most != want || calls != n {
				s.t.Errorf("%d calls, at most %d at once; want %d and %d", calls, most, n, want)
			}
			most, handled = 0, nil
			s.wantBacklog(q, 0)
		}
		id := f.mapQueue(q, wire.CreateEventSourceMappingInput{BatchSize: one})
		burst(9, 9)
		s.send(&wire.UpdateEventSourceMappingInput{UUID: id,
			ScalingConfig: &wire.ScalingConfig{MaximumConcurrency: new(int64(3))}}).OK()
		burst(7, 3)
		s.send(&wire.PutFunctionConcurrencyInput{FunctionName: &f.arn, ReservedConcurrentExecutions: new(int64(2))}).OK()
		burst(5, 2)

		fifo := s.addQueue("q.fifo")
		f.mapQueue(fifo, wire.CreateEventSourceMappingInput{BatchSize: one})
		s.push(fifo, "a0", "a1", "a2", "b0", "b1")
		time.Sleep(2 * visibility)
		mu.Lock()
		defer mu.Unlock()
		slices.SortStableFunc(handled, func(a, b string) int { return int(a[0]) - int(b[0]) })
		if got := fmt.Sprint(handled, most); got != "[a0 a1 a2 b0 b1] 2" {
			s.t.Errorf("the order in each group, and the calls at once = %s", got)
		}
	})
}

func TestQueuePollingStopsAndResumes(t *testing.T) {
	inSite(t, func(s *site) {
		s.addNode("n1", 4)
		f, q := s.record("f", sleeps(soon)), s.addQueue("q")
		id := f.mapQueue(q, wire.CreateEventSourceMappingInput{})
		time.Sleep(61 * time.Second)
		s.Root.ExpectMetric("3", "Sum", "AWS/SQS", "NumberOfEmptyReceives", "QueueName", "q")

		s.push(q, "interrupted")
		f.wantBatches(time.Second, "interrupted")
		s.Must(s.Stop())
		s.Must(s.Start(s.t.Context()))
		f.wantBatches(2*visibility, "interrupted")

		// Each message appears during a poll that began while the mapping still worked.
		pause := func(body string, stop, resume func()) {
			s.t.Helper()
			s.call("sqs:SendMessage", members{"QueueUrl": q, "MessageBody": body, "DelaySeconds": 1}).OK()
			stop()
			f.wantNoCall(2 * visibility)
			resume()
			f.wantBatches(2*visibility, body)
		}
		operator := func(verb string) func() {
			return func() { s.operator(http.MethodPost, "/accounts/first/"+verb, nil) }
		}
		pause("suspended", operator("suspend"), operator("resume"))
		pause("throttled", func() {
			s.send(&wire.PutFunctionConcurrencyInput{FunctionName: &f.arn, ReservedConcurrentExecutions: new(int64)}).OK()
		}, func() { s.send(&wire.DeleteFunctionConcurrencyInput{FunctionName: &f.arn}).OK() })

		user := s.Root.AddUser("leaver", allow("lambda:*", "*"))
		send(user, &wire.UpdateEventSourceMappingInput{UUID: id}).OK()
		pause("revoked", func() {
			s.Root.Query("iam:DeleteAccessKey", "UserName", "leaver", "AccessKeyId", user.KeyID).OK()
			operator("revoke-sessions")()
		}, func() { s.send(&wire.UpdateEventSourceMappingInput{UUID: id}).OK() })

		s.push(q, "last")
		f.wantBatches(time.Second, "last")
		s.send(&wire.DeleteEventSourceMappingInput{UUID: id}).OK()
		s.push(q, "left")
		f.wantNoCall(2 * visibility)
		s.wantBacklog(q, 1) // the call in progress has finished
	})
}
