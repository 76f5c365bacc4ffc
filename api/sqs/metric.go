package sqs

import (
	"cmp"
	"context"

	"eucad/store/cloud/usage"
	"eucad/store/module/series"
	"eucad/store/module/sqs"
	"eucad/store/traffic"
)

const (
	metricSent     = "NumberOfMessagesSent"
	metricReceived = "NumberOfMessagesReceived"
	metricDeleted  = "NumberOfMessagesDeleted"
	metricEmpty    = "NumberOfEmptyReceives"

	// As on AWS, a queue without messages or requests stops reporting after six hours.
	activeMinutes = 6 * 60
)

func (s *server) record(q *sqs.Queue, name, unit string, value int64) {
	s.Series.Record(series.Key{Account: q.AccountID, Namespace: "AWS/SQS", Name: name,
		Dimensions: []series.Dimension{{Name: "QueueName", Value: q.Name}}}, unit, s.DB.Now(), series.Value(float64(value)))
}

func (s *server) countRequest(q *queue, size int) {
	s.activity(q.ID).idle.Store(0)
	s.CountRequest(usage.SQSRequests, q.AccountID, size)
}

// report records one minute of all queues, and forgets the activities of deleted ones.
func (s *server) report(ctx context.Context, all []sqs.Queue) (err error) {
	exists := map[any]bool{}
	for _, q := range all {
		exists[q.ID], err = true, cmp.Or(err, s.reportQueue(ctx, &q))
	}
	for id, a := range s.activities.Range {
		if !exists[id] && a.(*activity).idle.Add(1) > 1 { // else its queue may be newer than the list
			s.activities.Delete(id)
		}
	}
	return err
}

func (s *server) reportQueue(ctx context.Context, q *sqs.Queue) error {
	var b sqs.Backlog
	var c sqs.Counts
	now, idle := s.DB.Now(), &s.activity(q.ID).idle
	err := s.read(ctx, func(rx traffic.Rx) (err error) {
		if b, err = q.Backlog(rx); b.Messages > 0 {
			idle.Store(0)
			c, err = q.Count(rx, now)
		}
		return err
	})
	if err != nil || idle.Add(1) > activeMinutes {
		return err
	}
	s.record(q, "ApproximateNumberOfMessagesVisible", "Count", c.Visible)
	s.record(q, "ApproximateNumberOfMessagesNotVisible", "Count", c.InFlight)
	s.record(q, "ApproximateNumberOfMessagesDelayed", "Count", c.Delayed)
	s.record(q, "ApproximateAgeOfOldestMessage", "Seconds", max(0, now.Unix()-cmp.Or(b.Oldest/1000, now.Unix())))
	if q.FIFO {
		s.record(q, "ApproximateNumberOfGroupsWithInflightMessages", "Count", c.GroupsInFlight)
	}
	for _, name := range []string{metricSent, metricReceived, metricDeleted, metricEmpty} {
		s.record(q, name, "Count", 0) // a quiet minute then has a sum
	}
	return nil
}
