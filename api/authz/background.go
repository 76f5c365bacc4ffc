package authz

import (
	"context"
	"slices"
	"time"

	"eucad/store/cloud"
)

// maxOriginValue bounds what a client can have stored through a header such as User-Agent.
const maxOriginValue = 1024

// CredentialsOf returns what to store with background work to which the caller of ctx passes a role.
func CredentialsOf(ctx context.Context) *cloud.Origin {
	switch c := From(ctx); {
	case c == nil:
		return nil
	case c.Origin != nil:
		return &cloud.Origin{AccessKey: c.Origin.AccessKey, Epochs: c.Origin.Epochs}
	case c.Principal != nil && c.Principal.Session != nil:
		return &cloud.Origin{Epochs: c.Principal.SessionEpochs()}
	default:
		return &cloud.Origin{AccessKey: cloud.CallFrom(ctx).AccessKey, Epochs: map[string]string{c.Account: c.SessionEpoch}}
	}
}

// OriginOf returns what to store with background work that acts for the caller of ctx: CredentialsOf, and the request's
// condition keys.
func OriginOf(ctx context.Context) *cloud.Origin {
	c, origin := From(ctx), CredentialsOf(ctx)
	if c == nil {
		return nil
	}
	origin.Keys = map[string][]string{}
	for _, k := range slices.Concat(c.Keys, c.Request) {
		values := make([]string, len(k.Values))
		for i, v := range k.Values {
			values[i] = v[:min(len(v), maxOriginValue)]
		}
		origin.Keys[k.Name] = values
	}
	delete(origin.Keys, "aws:CurrentTime")
	delete(origin.Keys, "aws:EpochTime")
	return origin
}

// NewBackgroundCaller returns the caller of work that was authorized earlier, such as a fleet's launches. Only the
// policy of root's account limits it. That policy sees the keys of origin or, without any, those of the root user.
func NewBackgroundCaller(root *Identity, service, region string, origin *cloud.Origin, now time.Time) *Caller {
	id := &Identity{Account: root.Account, Limit: root.Limit, SessionEpoch: root.SessionEpoch}
	if origin == nil || origin.Keys == nil {
		id.Keys = append(Keys{{"aws:ViaAWSService", yes}, {"aws:SecureTransport", yes}}, root.Keys...)
	} else {
		for name, values := range origin.Keys {
			id.Keys = append(id.Keys, Key{name, values})
		}
	}
	c := NewCaller(id, service, InternalKeys(region, now))
	c.background = true
	return c
}

// InBackground reports whether ctx is that of work that no request waits for.
func InBackground(ctx context.Context) bool {
	c := From(ctx)
	return c != nil && c.background
}
