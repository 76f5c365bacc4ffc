package sqs

import (
	"context"
	"strings"
	"sync/atomic"

	"eucad/api/authz"
	"eucad/api/messaging"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/base/arn"
	"eucad/store/cloud"
	"eucad/store/module/sqs"
	"eucad/store/traffic"
)

// A queue has an empty ID if it does not exist.
type queue struct {
	sqs.Queue
	messaging.Access
}

var errNoQueue = cloud.Faultf("QueueDoesNotExist", "The specified queue does not exist.")

func load(ctx context.Context, rx store.Rx, queueARN string) (*queue, error) {
	q, _, err := sqs.Queues.Find(ctx, rx, queueARN)
	if err != nil {
		return nil, err
	}
	fields, _ := arn.Split(queueARN)
	a, err := messaging.LoadAccess(ctx, rx, queueARN, fields.Account, q.Tags, q.Policy, q.Bindings)
	return &queue{q, a}, err
}

func (s *server) arn(account, name string) string {
	return "arn:aws:sqs:" + s.Site.Region + ":" + account + ":" + name
}

func (s *server) url(q *sqs.Queue) string {
	return strings.TrimSuffix(s.Site.Endpoint, "/") + "/" + q.AccountID + "/" + q.Name
}

// resolve returns the ARN for a queue's URL, name or ARN. The host of a URL does not matter.
func (s *server) resolve(ctx context.Context, url string) (string, error) {
	arn := url
	if path := strings.Split(strings.TrimSuffix(url, "/"), "/"); len(path) > 1 {
		arn = s.arn(path[len(path)-2], path[len(path)-1])
	} else if !strings.HasPrefix(url, "arn:") {
		arn = s.arn(service.Account(ctx), url)
	}
	if _, _, ok := messaging.ParseARN(arn, "sqs", s.Site.Region); !ok {
		return "", errNoQueue
	}
	return arn, nil
}

func (q *queue) allow(ctx context.Context, action string, keys ...authz.Key) error {
	if q.ID == "" {
		return q.Missing(ctx, "sqs:"+action, errNoQueue, keys...)
	}
	return q.Authorize(ctx, "sqs:"+action, keys...)
}

// allowOwner is allow for the actions that no policy can grant to another account.
func (q *queue) allowOwner(ctx context.Context, action string, keys ...authz.Key) error {
	if err := q.allow(ctx, action, keys...); err != nil || q.AccountID == service.Account(ctx) {
		return err
	}
	return cloud.Faultf(cloud.AccessDenied, "Only the account that owns a queue can perform sqs:%s.", action)
}

// use returns the shared copy of a queue, if the caller may perform the action.
func (s *server) use(ctx context.Context, action, url string) (*queue, error) {
	arn, err := s.resolve(ctx, url)
	if err != nil {
		return nil, err
	}
	q, err := s.queues.Get(ctx, arn)
	if err != nil {
		return nil, err
	}
	return q, q.allow(ctx, action)
}

// open returns a queue of the caller's account from a transaction, if the caller may perform the action.
func (s *server) open(ctx context.Context, rx store.Rx, action, url string, keys ...authz.Key) (*queue, error) {
	arn, err := s.resolve(ctx, url)
	if err != nil {
		return nil, err
	}
	q, err := load(ctx, rx, arn)
	if err != nil {
		return nil, err
	}
	return q, q.allowOwner(ctx, action, keys...)
}

// existing returns the queue with a stored ARN, or nil.
func (s *server) existing(ctx context.Context, arn string) (*sqs.Queue, error) {
	if arn == "" {
		return nil, nil
	}
	q, err := s.queues.Get(ctx, arn)
	if err != nil || q.ID == "" {
		return nil, err
	}
	return &q.Queue, nil
}

// An activity is what this process knows about the use of a queue.
type activity struct {
	changed signal       // wakes one long poll, which wakes the next when it returns
	idle    atomic.Int32 // minutes since the last request
}

func (s *server) activity(id string) *activity {
	a, ok := s.activities.Load(id)
	if !ok {
		a, _ = s.activities.LoadOrStore(id, &activity{changed: make(signal, 1)})
	}
	return a.(*activity)
}

// read calls f unless nothing was ever stored, so that it does not create the messages database.
func (s *server) read(ctx context.Context, f func(traffic.Rx) error) error {
	if !s.Messages.Exists() {
		return nil
	}
	return s.Messages.Read(ctx, f)
}

// write changes a queue's messages, and wakes a long poll.
func (s *server) write(ctx context.Context, q *queue, f func(traffic.Tx) error) error {
	if query.DryRun(ctx) {
		return cloud.ErrDryRun
	}
	defer s.activity(q.ID).changed.wake()
	return s.Messages.Write(ctx, f)
}
