// Package gate is what every API call passes through: its signature, its caller's policies, suspension, throttling and
// the budget before it runs, and metrics, usage and the audit trail afterwards.
package gate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"eucad/api/events"
	"eucad/api/iam/directory"
	"eucad/api/query"
	"eucad/api/s3"
	"eucad/api/service"
	"eucad/api/sigv4"
	"eucad/api/sts/token"
	"eucad/api/throttle"
	"eucad/net/guard"
	"eucad/roles/config"
	"eucad/roles/frontend/guests"
	"eucad/roles/frontend/meter"
	"eucad/roles/frontend/runner"
	"eucad/roles/loop"
	"eucad/store"
	"eucad/store/base/clock"
	"eucad/store/base/metric"
	"eucad/store/cloud"
	"eucad/store/cloud/audit"
	"eucad/store/cloud/usage"
)

// UploadEvery limits how much of the audit trail and of flow logs is only on the leader's disk.
const UploadEvery = time.Minute

// Options are what a Gate uses.
type Options struct {
	DB      *store.DB
	Config  config.Config
	Books   *meter.Books
	Guests  *guests.Guests
	Archive audit.Archive // of the trail
	Shared  bool          // other front ends may lead, and need the trail in Archive
	Faults  Faults        // nil outside simulations
}

// Faults let a simulation fail API calls, or act when one ends. They also see calls between services.
type Faults interface {
	Admit(context.Context, *query.Request) error
	Done(*http.Request, *query.Request)
}

// A Gate admits API calls, and records them.
type Gate struct {
	Trail     *audit.Trail
	Events    *events.Calls
	Directory *directory.Directory
	Verifier  *sigv4.Verifier
	Archived  bool // the object store has files of the trail

	db         *store.DB
	site       cloud.Site
	books      *meter.Books
	signatures *signatures
	guests     *guests.Guests
	throttle   throttle.Throttle
	throttled  throttleLog
	suspended  suspensions
	faults     Faults
	own        *cloudEvents
	unchecked  []audit.Event // the last calls before this start, until Reconstruct has compared them with the archive

	encode func(account string, explanation any) string // made once, not for each call
}

// Open opens the audit trail, and reads which accounts are suspended.
func Open(ctx context.Context, o Options) (_ *Gate, err error) {
	db, cfg := o.DB, o.Config
	c := &Gate{db: db, site: cfg.Site, books: o.Books, guests: o.Guests, faults: o.Faults, Directory: directory.New(db),
		Trail: audit.Open(filepath.Join(cfg.Dir, "audit"), cfg.Region, db.Troubles())}
	c.throttle.Factor, c.suspended.db = c.requestRate, db
	c.encode = func(account string, explanation any) string { return token.EncodeMessage(db, account, explanation) }
	c.signatures = newSignatures(db, c.Directory)
	c.Verifier = c.signatures.verifier
	if o.Shared {
		c.Archived, err = true, c.Trail.Share(ctx, o.Archive)
	} else {
		c.Archived, err = c.Trail.Inherit(ctx, o.Archive)
	}
	if err != nil {
		return nil, fmt.Errorf("open the audit trail: %w", err)
	}
	if err := c.mendTrail(ctx); err != nil {
		slog.Warn("the audit trail may be missing the last requests before this start", "err", err)
	}
	c.Events = events.NewCalls(db)
	c.Trail.Observe = c.Events.Add
	c.own = newCloudEvents(ctx, db, c.Trail)
	return c, c.suspended.read(ctx)
}

// Tasks returns the gate's background work.
func (c *Gate) Tasks() []runner.Task {
	return []runner.Task{
		{Name: "audit trail", Run: c.Trail.Run},
		{Name: "audit of the cloud's events", Run: c.own.run},
		{Name: "key use", Run: c.signatures.run},
		{Name: "suspensions", Run: c.suspended.follow},
	}
}

// NewHandler returns a handler behind the gate, without services. pageKey authenticates its pagination tokens.
func (c *Gate) NewHandler(pageKey []byte) *service.Handler {
	return &service.Handler{Verify: c.verify, Look: c.look, Admit: c.admit, Done: c.done,
		Identify: c.identify, PageKey: pageKey, Healthy: c.healthy, Budget: newBudget()}
}

// Protect puts S3, which has a pipeline of its own, behind the gate.
func (c *Gate) Protect(s *s3.Server) {
	s.Open, s.OpenForm, s.Identify = c.signatures.Open, c.signatures.OpenForm, c.identifyForS3
	s.Admit, s.Suspended, s.Done = c.admit, c.suspended.has, c.done
}

// ReadSuspensions puts a change of the suspended accounts into effect.
func (c *Gate) ReadSuspensions(ctx context.Context) error { return c.suspended.read(ctx) }

// requestRate returns by how much an account may ask more often than EC2 lets it.
func (c *Gate) requestRate(ctx context.Context, account string) (rate int64, err error) {
	err = c.db.Read(ctx, func(rx store.Rx) error {
		limits, err := rx.Limits(ctx, account)
		rate = limits.Of(cloud.QuotaRequests)
		return err
	})
	return rate, err
}

// done is told of each call of the APIs, for metrics, usage and the audit trail.
func (c *Gate) done(r *http.Request, req *query.Request, took time.Duration) {
	if c.faults != nil {
		c.faults.Done(r, req)
	}
	name := req.Action
	if !req.Known { // its caller may have made up the service as well
		name, req.Service = "other", "other"
	}
	if req.Account == "" && req.Code != "" { // a stranger shall not have us keep a series for each action
		name = "other"
	}
	c.throttled.note(req)
	metric.Call(req.Service, name, cmp.Or(req.Code, "OK"), took)
	if req.Service == "monitoring" && req.Code == "" && req.InvokedBy == "" {
		kind := usage.Kind{What: usage.CloudWatchRequests}
		c.books.Count(usage.Event{Op: usage.Takes, Account: req.Account, Kind: kind}, 1)
	}
	if req.DataPlane && (req.Code == "" || req.Account != "" && !cloud.IsDenial(req.Code)) {
		return
	}

	e := audit.New(req.Call(), c.db.Now())
	e.Agent, e.Error, e.Message, e.Parameters = cloud.Clip(r.UserAgent()), req.Code, req.Refusal, req.Plain()
	if req.Account == "" {
		e.Who.Key = keyID.FindString(claimedKey(r, nil))
	}
	if !keyID.MatchString(e.Parameters["AccessKeyId"]) {
		delete(e.Parameters, "AccessKeyId")
	}
	if req.InvokedBy != "" && req.Principal == nil {
		e.Who, e.Recipient = audit.Identity{Type: "AWSService"}, req.Account
	}
	if req.Session != nil {
		addSession(&e, req.Session)
	}
	if o := req.Objects; o != nil {
		e.Recipient, e.Parameters = o.Owner, map[string]string{"bucketName": cloud.Clip(o.Bucket)}
		maps.Copy(e.Parameters, req.Plain())
		if o.Key != "" {
			e.Parameters["key"] = o.Key[:min(len(o.Key), 1024)]
		}
		if from := r.Header.Get("X-Amz-Copy-Source"); from != "" {
			e.Parameters["x-amz-copy-source"] = cloud.Clip(from)
		}
		c.books.CountS3(req)
	}
	if req.DataPlane || aboutData(req) {
		e.Category = audit.Data
	}
	e.Resources = c.resources(req, &e)
	c.Trail.Add(e)
}

// addSession records which credentials STS has issued, so that their calls can be traced back to this one.
func addSession(e *audit.Event, s *query.Session) {
	if e.Recipient = s.Account; s.Provider != "" {
		e.Who = audit.Identity{Type: "WebIdentityUser", User: cloud.Clip(s.Subject), Provider: s.Provider}
	}
	p := s.Principal
	if p == nil {
		return
	}
	e.Response = map[string]any{"credentials": map[string]any{"accessKeyId": s.KeyID, "expiration": p.Session.Expires}}
	switch arn, id := p.Identity(p.Account); p.Type {
	case cloud.AssumedRole:
		e.Response["assumedRoleUser"] = map[string]any{"arn": arn, "assumedRoleId": id}
	case cloud.FederatedUser:
		e.Response["federatedUser"] = map[string]any{"arn": arn, "federatedUserId": id}
	}
}

// aboutData reports whether a call is about objects or blocks, and not about what holds them.
func aboutData(req *query.Request) bool {
	if req.Service == "s3" {
		return !strings.Contains(req.Action, "Bucket") && !strings.HasSuffix(req.Action, "PublicAccessBlock") &&
			!strings.HasSuffix(req.Action, "Resource") // S3 Control's bucket tags
	}
	return strings.HasSuffix(req.Action, "SnapshotBlock")
}

// keyID is the form of the id of a key. Who mixes it up with the secret shall not find that in the trail.
var keyID = regexp.MustCompile(`^A[KS]IA[A-Z0-9]{16}$`)

// resources returns what a call has changed: the rows that it wrote, or else what it acted on.
func (c *Gate) resources(req *query.Request, e *audit.Event) (all []audit.Resource) {
	var arns []string
	slices.Sort(req.Changed)
	for _, id := range req.Changed {
		if arn := c.db.ARN(req.Service, c.site.Region, req.Account, id); arn != "" {
			arns = append(arns, arn)
		}
	}
	switch o := req.Objects; {
	case arns != nil || e.Error != "" || e.ReadOnly || e.Category == audit.Data:
	case o != nil && o.Bucket != "":
		arns = []string{cloud.BucketARN + o.Bucket}
	case o != nil || slices.Contains(req.Changed, req.Account): // a setting of the whole account
		arns = []string{cloud.RootARN(req.Account)}
	default:
		arns = slices.Sorted(slices.Values(req.Subjects))
	}
	for _, arn := range slices.Compact(arns) {
		all = append(all, audit.Resource{ARN: arn})
	}
	return all
}

// mendTrail adds to the audit trail what the store has done and a
// front end that was killed could not tell any more.
func (c *Gate) mendTrail(ctx context.Context) error {
	most := 500 // more than are done between two writes of the trail
	last, err := c.lastCalls(ctx, most)
	if !c.Archived {
		return cmp.Or(err, c.Trail.Mend(ctx, last))
	}
	// The previous leader's disk may have the only copy of all calls since its last upload.
	const limit = 32_000
	for err == nil && len(last) == most && most < limit && last[most-1].Time.Sub(last[0].Time) < 2*UploadEvery {
		most *= 4
		last, err = c.lastCalls(ctx, most)
	}
	c.unchecked = last // a start must not wait for the S3 backend
	return err
}

// Reconstruct adds to an archived trail the last calls before this start that it lacks.
func (c *Gate) Reconstruct(ctx context.Context) (err error) {
	if c.unchecked != nil {
		if err = c.Trail.Mend(ctx, c.unchecked); err == nil {
			c.unchecked = nil
		}
	}
	return err
}

func (c *Gate) lastCalls(ctx context.Context, most int) (last []audit.Event, err error) {
	err = c.db.Read(ctx, func(rx store.Rx) error {
		return rx.LastCalls(ctx, most, func(call cloud.Call, at time.Time) { last = append(last, audit.New(call, at)) })
	})
	return last, err
}

// suspensions are the accounts whose calls are refused. Each call asks, so they are in memory.
type suspensions struct {
	db  *store.DB
	mu  sync.Mutex               // one read at a time, so that the last one is the newest
	ids atomic.Pointer[[]string] // sorted
	rev atomic.Uint64            // of the accounts, before ids were read
}

func (s *suspensions) read(ctx context.Context) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	rev := s.db.RevOf(store.KindAccount)
	return s.db.Read(ctx, func(rx store.Rx) error {
		all, err := rx.SuspendedAccounts(ctx)
		if err != nil {
			return err
		}
		var ids []string
		for _, a := range all {
			ids = append(ids, a.ID)
		}
		s.ids.Store(&ids)
		s.rev.Store(rev)
		var unconfirmed error
		if w, _ := rx.Rewind(ctx); w != nil { // eucad restore --confirm reports a damaged one
			unconfirmed = errors.New("it has undone the changes after " + w.Moment.Format(time.RFC3339) +
				", and holds their accounts")
		}
		s.db.Troubles().Note("the restore", unconfirmed, "review and accept it with eucad restore --confirm")
		return nil
	})
}

// follow covers the writers of accounts that do not call read themselves.
func (s *suspensions) follow(ctx context.Context) error {
	return loop.New(clock.System, s.db.Troubles(), "suspensions", time.Hour, s.read).
		WakeOn(s.db.Watch(store.KindAccount)).Run(ctx)
}

func (s *suspensions) has(account string) bool {
	_, found := slices.BinarySearch(*s.ids.Load(), account)
	return found
}

// admit says whether an account may make a call now.
func (c *Gate) admit(ctx context.Context, r *query.Request) error {
	if s := &c.suspended; s.rev.Load() != s.db.RevOf(store.KindAccount) {
		_ = s.read(ctx) // follow reports a failure
	}
	if c.suspended.has(r.Account) {
		return cloud.Faultf("Blocked", "The account %s is suspended. Ask the operator of this cloud.", r.Account)
	}
	if c.faults != nil {
		if err := c.faults.Admit(ctx, r); err != nil {
			return err
		}
	}
	return c.throttle.Admit(ctx, r)
}

// healthy checks only that the store can be read. A lost node or a full disk is no reason for a load balancer to drop
// the front end, which tenants then need in order to free space or to launch elsewhere.
func (c *Gate) healthy(ctx context.Context) error {
	guard.Welcome(ctx) // or checks that reuse a connection would be delayed like refused requests
	return c.db.Read(ctx, func(rx store.Rx) error {
		_, err := store.Accounts.None(ctx, rx)
		return err
	})
}
