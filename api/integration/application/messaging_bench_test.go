package application

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"eucad/scripts/tier"
	"eucad/store"
	"eucad/store/cloud"
	queues "eucad/store/module/sqs"
	"eucad/store/traffic"
)

func unlimitedSite(b *testing.B) *messagingSite {
	s := newMessagingSite(b)
	s.changeAccount(func(a *cloud.Account) { a.Limits.Unlimited = true })
	return s
}

// BenchmarkSend compares the rates of signed, encrypted and durable requests, without a network.
func BenchmarkSend(b *testing.B) {
	for _, clients := range []int{1, 16} {
		b.Run(fmt.Sprint(clients, "-clients"), func(b *testing.B) {
			const requests = 320
			s := unlimitedSite(b)
			s.Root.REST("s3", http.MethodPut, "/bucket", "").OK()
			data := strings.Repeat("x", 4096)
			message := fmt.Sprintf(`{"QueueUrl": %q, "MessageBody": %q}`, s.queue("a").url, data[:1024])
			round := func(call func(key string) int) time.Duration {
				var all sync.WaitGroup
				start := time.Now()
				for c := range clients {
					all.Go(func() {
						for i := range requests / clients {
							s.equal("the status", call(fmt.Sprint(start.UnixNano(), "-", c, "-", i)), http.StatusOK)
						}
					})
				}
				all.Wait()
				return time.Since(start)
			}
			var sends, puts time.Duration
			for b.Loop() {
				sends += round(func(string) int { return s.Root.JSON("sqs:SendMessage", message).Status })
				puts += round(func(key string) int { return s.Root.REST("s3", http.MethodPut, "/bucket/"+key, data).Status })
			}
			b.ReportMetric(float64(b.N*requests)/sends.Seconds(), "sends/s")
			b.ReportMetric(puts.Seconds()/sends.Seconds(), "x-put")
		})
	}
}

// load adds n copies of the queue's first message, faster than the API could.
func (q queue) load(n int, group func(i int) string) {
	var row queues.Queue
	q.Must(q.Read(q.t.Context(), func(ctx context.Context, rx store.Rx) (err error) {
		row, _, err = queues.Queues.Find(ctx, rx, q.arn)
		return err
	}))
	for start := 0; start < n; start += 20_000 {
		q.Must(q.FrontEnd().Messages.Write(q.t.Context(), func(tx traffic.Tx) error {
			var m queues.Message
			err := tx.Row(`SELECT message_id, data FROM sqs_body WHERE queue_id = ? LIMIT 1`, row.ID).Scan(&m.ID, &m.Data)
			for i := start; err == nil && i < min(n, start+20_000); i++ {
				m.Group = group(i)
				_, err = row.Send(tx, &m, fmt.Sprint(i), 0, &cloud.Limits{Unlimited: true})
			}
			return err
		}))
	}
}

// BenchmarkReceive receives and deletes ten messages, in turns from two clouds. A message in flight blocks group x.
func BenchmarkReceive(b *testing.B) {
	for _, kind := range []struct {
		name, queue string
		group       func(int) string
	}{
		{"standard", "a", func(int) string { return "" }},
		{"fifo", "a.fifo", func(i int) string { return string(rune('a' + i%10)) }},
		{"blocked", "a.fifo", func(int) string { return "x" }},
	} {
		b.Run(kind.name, func(b *testing.B) {
			var both []queue
			for _, size := range []int{1000, tier.Size(20_000, 20_000, 1_000_000)} {
				q := unlimitedSite(b).queue(kind.queue, "VisibilityTimeout", "43200")
				q.fill("x")
				q.want("x")
				q.load(size, kind.group)
				both = append(both, q)
			}
			var took [2]time.Duration
			for n := 0; b.Loop(); n++ {
				for i, q := range both {
					q.fill(strings.ReplaceAll("a# b# c# d# e# f# g# h# i# j#", "#", fmt.Sprint(n)))
					start := time.Now()
					var entries []object
					for id, m := range q.receive() {
						entries = append(entries, object{"Id": fmt.Sprint(id), "ReceiptHandle": m.ReceiptHandle})
					}
					deleted := q.call("DeleteMessageBatch", "Entries", entries)
					took[i] += time.Since(start)
					deleted.OK(`"Failed":[]`, `"9"`)
				}
			}
			b.ReportMetric(took[1].Seconds()/took[0].Seconds(), "x-thousand")
		})
	}
}
