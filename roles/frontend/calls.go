package frontend

import (
	"cmp"
	"context"
	"log/slog"
	"net/http"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"eucad/api/query"
	"eucad/store"
	"eucad/store/audit"
	"eucad/store/cloud"
	"eucad/store/metric"
)

// prepareCalls makes what each call passes through.
func (f *FrontEnd) prepareCalls(ctx context.Context) error {
	f.throttle.Factor = f.requestRate
	f.books.f, f.books.rolled = f, f.db.Clock().Now()
	f.trail = audit.Open(filepath.Join(f.cfg.Dir, "audit"), f.cfg.Region, f.db.Troubles())
	if err := f.mendTrail(ctx); err != nil {
		slog.Warn("the audit trail may lack the last calls before this start", "err", err)
	}
	f.suspended.db = f.db
	return f.suspended.read(ctx)
}

// done is told of each call of the APIs, for metrics, usage and the audit trail.
func (f *FrontEnd) done(r *http.Request, req *query.Request, took time.Duration) {
	name := req.Action
	if !req.Known { // its caller may have made up the service as well
		name, req.Service = "other", "other"
	}
	if req.Account == "" && req.Code != "" { // a stranger shall not have us keep a series for each action
		name = "other"
	}
	metric.Call(req.Service, name, cmp.Or(req.Code, "OK"), took)

	e := audit.New(req.Call(), f.db.Now())
	e.Agent, e.Error, e.Parameters = cloud.Clip(r.UserAgent()), req.Code, req.Plain()
	if req.Account == "" {
		e.Who.Key = keyID.FindString(claimedKey(r, nil))
	}
	e.Resources = f.resources(req.Account, req.Changed)
	if o := req.Objects; o != nil {
		e.Recipient, e.Parameters = o.Owner, map[string]string{"bucketName": cloud.Clip(o.Bucket)}
		if o.Key != "" {
			e.Parameters["key"] = o.Key[:min(len(o.Key), 1024)]
		}
		if from := r.Header.Get("X-Amz-Copy-Source"); from != "" {
			e.Parameters["x-amz-copy-source"] = cloud.Clip(from)
		}
		f.books.countS3(req)
	}
	if aboutData(req) {
		e.Category = audit.Data
	}
	f.trail.Add(e)
}

// aboutData reports whether a call is about objects or blocks, and not about what holds them.
func aboutData(req *query.Request) bool {
	if req.Service == "s3" {
		return !strings.Contains(req.Action, "Bucket") && !strings.HasSuffix(req.Action, "PublicAccessBlock")
	}
	return strings.HasSuffix(req.Action, "SnapshotBlock")
}

// keyID is the form of the id of a key. Who mixes it up with the secret shall not find that in the trail.
var keyID = regexp.MustCompile(`^AKIA[A-Z0-9]{16}$`)

// resources names the rows that a call has changed, as far as EC2 knows them.
func (f *FrontEnd) resources(account string, ids []string) (all []audit.Resource) {
	slices.Sort(ids)
	for _, id := range slices.Compact(ids) {
		if kind := cloud.ResourceType(id); kind != "" {
			all = append(all, audit.Resource{ARN: "arn:aws:ec2:" + f.cfg.Region + ":" + account + ":" + kind + "/" + id})
		}
	}
	return all
}

// mendTrail adds to the audit trail what the store has done and a
// front end that was killed could not tell any more.
func (f *FrontEnd) mendTrail(ctx context.Context) error {
	const most = 500 // more than are done between two writes of the trail
	var last []audit.Event
	err := f.db.Read(ctx, func(rx store.Rx) error {
		return rx.LastCalls(ctx, most, func(c cloud.Call, at time.Time) { last = append(last, audit.New(c, at)) })
	})
	return cmp.Or(err, f.trail.Mend(ctx, last))
}

// suspensions are the accounts whose calls are refused. Each call asks, so they are in memory.
type suspensions struct {
	db  *store.DB
	mu  sync.Mutex // one read at a time, so that the last one is the newest
	ids atomic.Pointer[[]string]
}

func (s *suspensions) read(ctx context.Context) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.db.Read(ctx, func(rx store.Rx) error {
		all, err := store.Accounts.All(ctx, rx)
		if err != nil {
			return err
		}
		var ids []string
		for _, a := range all {
			if a.Suspended {
				ids = append(ids, a.ID)
			}
		}
		s.ids.Store(&ids)
		return nil
	})
}

func (s *suspensions) has(account string) bool { return slices.Contains(*s.ids.Load(), account) }

// admit says whether an account may make a call now.
func (f *FrontEnd) admit(ctx context.Context, r *query.Request) error {
	if f.suspended.has(r.Account) {
		return cloud.Faultf("Blocked", "The account %s is suspended. Ask the operator of this cloud.", r.Account)
	}
	return f.throttle.Admit(ctx, r)
}
