package application

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"eucad/api/service/servicetest"
)

// BenchmarkDelivery measures the time until messages are in a queue: sent directly, through one of 300 rules, and as
// the notifications of a bucket.
func BenchmarkDelivery(b *testing.B) {
	const clients, each = 16, 100
	me := user{servicetest.New(b).Root, b}
	q := me.queue("q")
	for i := range 300 {
		me.rule(fmt.Sprint(i), fmt.Sprintf(`{"source": ["app"], "detail": {"n": [%d]}}`, i), target(q))
	}
	me.s3("PUT", "").OK()
	me.notify(toQueue(q, created), "X-Amz-Skip-Destination-Validation", "true").OK()
	sent := 0
	measure := func(send func() *servicetest.Response) float64 {
		start := time.Now()
		var all sync.WaitGroup
		for range clients {
			all.Go(func() {
				for range each {
					send().OK()
				}
			})
		}
		all.Wait()
		sent += clients * each
		for me.call("sqs:GetQueueAttributes", "QueueUrl", q, "AttributeNames", []string{"All"}).OK().
			Field("ApproximateNumberOfMessages") != fmt.Sprint(sent) {
			if time.Sleep(20 * time.Millisecond); time.Since(start) > time.Minute {
				b.Fatalf("the queue does not have %d messages", sent)
			}
		}
		return time.Since(start).Seconds()
	}
	var direct, routed, notified float64
	for b.Loop() {
		direct += measure(func() *servicetest.Response {
			return me.call("sqs:SendMessage", "QueueUrl", q, "MessageBody", "1")
		})
		routed += measure(func() *servicetest.Response { return me.put(`{"n":7}`) })
		notified += measure(func() *servicetest.Response { return me.s3("PUT /key", "data") })
	}
	b.ReportMetric(float64(b.N*clients*each)/routed, "events/s")
	b.ReportMetric(routed/direct, "rule-x-send")
	b.ReportMetric(notified/direct, "bucket-x-send")
}
