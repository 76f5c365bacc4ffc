// Package service defines what an AWS service consists of in eucad, and what it is given.
//
// Each package api/NAME has a function New that returns a Service; roles/frontend lists them
// and derives routing, background loops and the documentation from that list.
package service

import (
	"context"
	"fmt"
	"net/url"
	"time"

	"eucad/api/authz"
	"eucad/api/query"
	"eucad/store"
	"eucad/store/cloud"
)

// A Service is one AWS service.
type Service struct {
	Title string // in documentation: "Cost Explorer"
	SDKID string // in ~/.aws/config, and in AWS_ENDPOINT_URL_… as upper case: "cost_explorer"

	API   query.API // answers its requests
	Loops []Loop

	// Permissions declare what each action requires. An action without a declaration is denied.
	Permissions authz.Declarations

	// ResourcePolicies says that resources have policies of their own, which also bind the root user.
	// Without them, the declarations do not run for an unrestricted caller.
	ResourcePolicies bool

	// Blockers name what the service must still remove before an account can be deleted. Rows
	// of a store.Module need none: they are deleted with the account.
	Blockers []Blocker
}

// A Loop is background work that the front end runs at start, periodically, and when woken.
// Do reads the stored state, so that a restart and a missed wake-up need no special handling.
type Loop struct {
	Name  string // in metrics and in eucad doctor
	Every time.Duration
	Do    func(context.Context) error

	Wake <-chan struct{} // optional: each value starts a pass

	// RealTime measures Every by the host's clock, also when a simulated cloud runs faster.
	RealTime bool
}

// A Blocker returns what a service still holds of an account that is being deleted.
type Blocker = func(ctx context.Context, rx store.Rx, account string) ([]store.Left, error)

// Deps are what every service is given. A server that embeds them can use Read and Write.
type Deps struct {
	DB   *store.DB
	Site cloud.Site

	Directory Directory
	Keys      Keys

	// Client is how a service uses another one; it never reads the other's tables.
	Client Client
}

// Store implements Server.
func (d Deps) Store() *store.DB { return d.DB }

// A Client calls other services as the caller of the current request; see query.Handler.Call.
type Client interface {
	Call(ctx context.Context, service, action string, params url.Values) (query.Output, error)
}

// Call calls an action of another service and returns the answer as that service's wire type.
func Call[Out any, PO query.OutputOf[Out]](
	ctx context.Context, c Client, service, action string, params url.Values,
) (*Out, error) {
	out, err := c.Call(authz.Via(ctx, query.FromContext(ctx).Service), service, action, params)
	if err != nil {
		return nil, err
	}
	typed, ok := out.(PO)
	if !ok {
		return nil, fmt.Errorf("call %s:%s: the answer is a %T, not a %T", service, action, out, typed)
	}
	return typed, nil
}
