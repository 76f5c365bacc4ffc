// Package service is the pipeline that every API call passes through, and defines what a service consists of.
//
// Each package api/NAME has a function New that returns a Service, and roles/frontend adds it to the Handler.
// Whatever its protocol, and whether it comes from the network or from Call, a call is then identified, throttled,
// validated against AWS's model and authorized (pipeline.go). A Write runs in one transaction with its client token
// and its audit record (write.go). Only S3, which streams its bodies, takes these steps itself.
//
// Each call draws on its account's budget of memory and CPU time (store/base/budget), from before its body is parsed.
package service

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"slices"
	"time"

	"eucad/api/authz"
	"eucad/api/protocol"
	"eucad/api/query"
	"eucad/store"
	"eucad/store/base/budget"
	"eucad/store/cloud"
)

// A Service is one AWS service.
type Service struct {
	*protocol.Model
	Title string // in documentation: "Cost Explorer"

	Actions Actions
	Options map[string]Options // by action; those of "*" fill in the gaps
	Codes   Codes

	Streaming http.Handler // S3's, whose Actions are only names

	// Files answer anybody's GET, and Uploads anybody's PUT, by path. The paths must start with /_eucad/, which names
	// no bucket.
	Files, Uploads map[string]http.HandlerFunc

	// AgentAPIs are called only by AWS's agents. They are routed like services, but have no SDK or reference.
	// An output that is an http.Handler writes its own response, and may upgrade the connection.
	AgentAPIs []Service

	Controllers []Controller
	Loops       []Loop

	// Work tells the operator what a revocation stops, and what continues. It is nil for a service without any.
	Work WorkLister

	// Permissions declare what each action requires. An action without a declaration is denied.
	Permissions authz.Declarations

	// ResourcePolicies says that resources have policies of their own, which also bind the root user.
	// Without them, the declarations do not run for an unrestricted caller.
	ResourcePolicies bool

	// Blockers name what the service must still remove before an account can be deleted. Rows
	// of a store.Module need none: they are deleted with the account.
	Blockers []Blocker

	// Taggables are the service's resource types in the Resource Groups Tagging API.
	Taggables []Taggable

	// Parent authorizes the current action on the resource that an empty.Listing belongs to, which must exist.
	Parent func(ctx context.Context, id string) error

	maxBody int64 // the largest in Options
}

// Options are what AWS documents about an action, but not in its model.
type Options struct {
	PageSize       int      // unless the request has one; 0 for 100
	Rate           float64  // calls per second of an account with the default quota, if above EC2's rates
	KeepEmpty      []string // parameters of a Query API whose empty value differs from none; "*" for all
	MaxClientToken int      // of EC2; 0 for 64
	Unsigned       bool     // it needs no signature; the request then has no Account
	MaxBody        int64    // bytes of a request, both compressed and not; 0 for query.MaxBody

	// DataPlane marks an action that carries messages, metrics or log events. Only its denials reach the audit trail,
	// and its Rate defaults to dataPlaneRate.
	DataPlane bool

	// FromAgent accepts JSON members that the model lacks. It is for the actions that only AWS's agent calls: they have
	// no public model, and a newer agent that reports more must stay connected.
	FromAgent bool
}

const dataPlaneRate = 10_000

// Codes are those of the errors that the pipeline finds.
type Codes struct {
	Invalid     string // "" for ValidationException
	Unsupported string // "" for Invalid
	ClientToken string // for one that another request has used; "" for IdempotentParameterMismatch
	PageToken   string // "" for Invalid
	Throttled   string // "" for RequestLimitExceeded
	TooLarge    string // for a body above the MaxBody of a REST action; "" for InvalidRequest
}

// Served returns the names of the service's actions, sorted.
func (s *Service) Served() []string { return slices.Sorted(maps.Keys(s.Actions)) }

func (s *Service) options(action string) Options {
	o, all := s.Options[action], s.Options["*"]
	if o.DataPlane {
		o.Rate = cmp.Or(o.Rate, dataPlaneRate)
	}
	o.MaxBody = cmp.Or(o.MaxBody, all.MaxBody, query.MaxBody)
	o.PageSize, o.Rate = cmp.Or(o.PageSize, all.PageSize, 100), cmp.Or(o.Rate, all.Rate)
	o.KeepEmpty = slices.Concat(o.KeepEmpty, all.KeepEmpty)
	o.MaxClientToken = cmp.Or(o.MaxClientToken, 64)
	return o
}

func (s *Service) fault(code, message string) error {
	return cloud.Faultf(cmp.Or(code, s.Codes.Invalid, "ValidationException"), "%s", message)
}

// A Loop is background work that does not fit a Controller, and so must apply those rules itself. scripts/check lists
// each with its reason. The front end runs it at start, periodically, and when woken.
// Do reads the stored state, so that a restart and a missed wake-up need no special handling.
type Loop struct {
	Name  string // in metrics and in eucad doctor
	Every time.Duration
	Do    func(context.Context) error

	// Until replaces Do in a loop that knows when it is due again, by the store's Now. After the zero time, it sleeps
	// until it is woken. Every, if set, limits any sleep.
	Until func(context.Context) (time.Time, error)

	Wake <-chan struct{} // optional: each value starts a pass
	On   []store.Kind    // optional: so does each commit that writes such a row

	// RealTime measures Every by the host's clock, also when a simulated cloud runs faster.
	RealTime bool
}

// A Blocker returns what a service still holds of an account that is being deleted.
type Blocker = func(ctx context.Context, rx store.Rx, account string) ([]store.Left, error)

// Deps are what every service is given. A server that embeds them can use Read and Write.
type Deps struct {
	DB   *store.DB
	Site cloud.Site

	Budget *budget.Budget // for background work; a call has its budget.Work already

	Directory Directory
	Keys      Keys

	// Client is how a service uses another one, with Call; it never reads the other's tables.
	Client *Handler
}

// Store implements Server.
func (d Deps) Store() *store.DB { return d.DB }
