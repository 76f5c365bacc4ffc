package service

import (
	"context"
	"fmt"

	"eucad/api/protocol"
	"eucad/api/query"
)

// Account returns the account that makes the current call.
func Account(ctx context.Context) string { return query.FromContext(ctx).Account }

// Host returns the host to which the client has sent the current call, and whether it came over TLS.
func Host(ctx context.Context) (host string, secure bool) {
	return callOf(ctx).host, callOf(ctx).secure
}

type traceKey struct{}

// WithTraceHeader gives a TraceHeader to the calls that are made with Call.
func WithTraceHeader(ctx context.Context, header string) context.Context {
	return context.WithValue(ctx, traceKey{}, header)
}

// TraceHeader returns the header that tracing libraries add to a request, or "".
func TraceHeader(ctx context.Context) string {
	if header, ok := ctx.Value(traceKey{}).(string); ok {
		return header
	}
	return callOf(ctx).exchange.Header("X-Amzn-Trace-Id")
}

// Violation returns the service's Fault for a constraint that AWS's model does not state. rule follows "Member must".
func Violation(ctx context.Context, member, rule string, args ...any) error {
	return callOf(ctx).service.fault("", (&protocol.Violation{Path: member, Rule: fmt.Sprintf(rule, args...)}).Message())
}

// Optional returns nil for a zero value, which leaves the member out of a response.
func Optional[T comparable](v T) *T {
	if v == *new(T) {
		return nil
	}
	return &v
}

// Convert returns the result of f for each item. It is not nil, so a response has the list even if it is empty.
func Convert[T, U any](items []T, f func(*T) U) []U {
	out := make([]U, len(items))
	for i := range items {
		out[i] = f(&items[i])
	}
	return out
}
