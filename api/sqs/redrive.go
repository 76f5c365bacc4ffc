package sqs

import (
	"context"
	"encoding/json"
	"slices"

	"eucad/api/messaging"
	"eucad/store"
	"eucad/store/module/sqs"
)

type redrivePolicy struct {
	Target      string      `json:"deadLetterTargetArn"`
	MaxReceives json.Number `json:"maxReceiveCount"` // clients also send it as a string
}

type redriveAllowPolicy struct {
	Permission string   `json:"redrivePermission"`
	Sources    []string `json:"sourceQueueArns,omitempty"`
}

func setRedrivePolicy(ctx context.Context, rx store.Rx, q *sqs.Queue, text string) (err error) {
	if q.DeadLetterARN, q.MaxReceives = "", 0; text == "" {
		return nil
	}
	refuse := func(reason string) error { return invalid("RedrivePolicy", text, reason) }
	var p redrivePolicy
	if err := messaging.ParseJSON(text, &p); err != nil {
		return refuse(err.Error())
	}
	if q.MaxReceives, err = p.MaxReceives.Int64(); err != nil || q.MaxReceives < 1 || q.MaxReceives > 1000 {
		return refuse("maxReceiveCount must be from 1 to 1000.")
	}
	switch target, _, err := sqs.Queues.Find(ctx, rx, p.Target); {
	case err != nil:
		return err
	case target.AccountID != q.AccountID:
		return refuse("Dead letter target does not exist in this account.")
	case target.ARN == q.ARN:
		return refuse("A queue cannot be its own dead-letter queue.")
	case target.FIFO != q.FIFO:
		return refuse("Dead-letter queue must be same type of queue as the source.")
	case target.RedrivePermission == "denyAll",
		target.RedrivePermission == "byQueue" && !slices.Contains(target.RedriveSources, q.ARN):
		return refuse("The RedriveAllowPolicy of the dead-letter queue does not allow this queue.")
	}
	q.DeadLetterARN = p.Target
	return nil
}

func (s *server) setRedriveAllowPolicy(q *sqs.Queue, text string) error {
	if q.RedrivePermission, q.RedriveSources = "", nil; text == "" {
		return nil
	}
	refuse := func(reason string) error { return invalid("RedriveAllowPolicy", text, reason) }
	var p redriveAllowPolicy
	switch err := messaging.ParseJSON(text, &p); {
	case err != nil:
		return refuse(err.Error())
	case !slices.Contains([]string{"allowAll", "denyAll", "byQueue"}, p.Permission):
		return refuse("redrivePermission must be allowAll, denyAll or byQueue.")
	case (p.Permission == "byQueue") != (len(p.Sources) > 0) || len(p.Sources) > 10:
		return refuse("Only byQueue takes sourceQueueArns, and it needs 1 to 10.")
	}
	for _, arn := range p.Sources {
		if account, _, ok := messaging.ParseARN(arn, "sqs", s.Site.Region); !ok || account != q.AccountID {
			return refuse("sourceQueueArns must name queues of this account.")
		}
	}
	q.RedrivePermission, q.RedriveSources = p.Permission, p.Sources
	return nil
}
