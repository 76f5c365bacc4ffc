package service

import (
	"context"
	"strings"

	"eucad/api/authz"
	"eucad/api/query"
	"eucad/store"
	"eucad/store/cloud"
)

// A Source is a resource on whose behalf a service acts.
type Source struct {
	Service      string // the service principal: "events.amazonaws.com"
	Account, ARN string
}

func (s Source) name() string { return strings.TrimSuffix(s.Service, ".amazonaws.com") }

// AsService returns the context in which a service acts in its own name, so that only a resource's policy can allow
// it anything. Its calls belong to the source's account, and stop while that is suspended.
func (d Deps) AsService(ctx context.Context, s Source) context.Context {
	keys := authz.InternalKeys(d.Site.Region, d.DB.Now())
	keys.AddIfSet("aws:SourceArn", s.ARN)
	keys.Add("aws:SourceAccount", s.Account)
	keys.Add("aws:SourceOwner", s.Account)
	keys.Add("aws:ViaAWSService", "false")
	return authz.With(query.WithService(ctx, s.name(), s.Account),
		authz.NewCaller(authz.ServiceIdentity(s.Service), s.name(), keys))
}

// AsRole is AsService in a session of one of the account's roles. origin is that of the request that passed the role.
// It returns a denial if that is revoked, or if the role does not trust the service. It opens its own transaction.
func (d Deps) AsRole(ctx context.Context, s Source, roleARN string, origin *cloud.Origin) (context.Context, error) {
	ctx = d.AsService(ctx, s)
	var id *authz.Identity
	err := d.DB.Read(ctx, func(rx store.Rx) (err error) {
		if err := CheckOrigin(ctx, rx, origin); err != nil {
			return err
		}
		id, err = d.Directory.Assume(ctx, rx, s.Account, roleARN, &cloud.Session{Name: s.name(), Issued: d.DB.Now()})
		return err
	})
	if err != nil {
		return nil, err
	}
	caller := authz.NewCaller(id, s.name(), authz.InternalKeys(d.Site.Region, d.DB.Now()))
	caller.Origin = origin
	return authz.With(ctx, caller), nil
}

// CheckOwner keeps others from using the resources of an account that cannot make calls itself.
func CheckOwner(ctx context.Context, rx store.Rx, owner string) error {
	if owner == Account(ctx) {
		return nil
	}
	a, _, err := store.Accounts.Find(ctx, rx, owner)
	if err == nil && (a.Suspended || a.State != cloud.AccountActive) {
		return cloud.Faultf(authz.From(ctx).DeniedCode(), "The account that owns the resource is suspended or being deleted.")
	}
	return err
}

// CheckNotHeld keeps others from using what an account has shared, while a restore may have revived that sharing.
func CheckNotHeld(ctx context.Context, rx store.Rx, owner string) error {
	if owner == Account(ctx) {
		return nil
	}
	held, err := rx.IsHeld(ctx, owner)
	if held {
		return cloud.Faultf(authz.From(ctx).DeniedCode(), "The account that owns the resource is held after a restore.")
	}
	return err
}
