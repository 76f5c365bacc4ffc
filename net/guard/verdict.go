package guard

import (
	"context"
	"sync/atomic"
)

// A Verdict records calls of Trust and Welcome for a request whose connection is on another host.
type Verdict struct{ trusted, welcome atomic.Bool }

// Record returns a context in which Trust and Welcome change v.
func (v *Verdict) Record(ctx context.Context) context.Context {
	return context.WithValue(ctx, connKey{}, v)
}

// String returns the verdict for Apply.
func (v *Verdict) String() string {
	switch {
	case v.trusted.Load():
		return "trusted"
	case v.welcome.Load():
		return "welcome"
	}
	return ""
}

// Apply repeats a Verdict on the host that has the connection.
func Apply(ctx context.Context, verdict string) {
	switch verdict {
	case "trusted":
		Trust(ctx)
	case "welcome":
		Welcome(ctx)
	}
}
