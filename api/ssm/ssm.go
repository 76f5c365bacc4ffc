// Package ssm serves Parameter Store, and no other part of AWS Systems Manager.
//
// https://docs.aws.amazon.com/systems-manager/latest/APIReference/
package ssm

import (
	"context"
	"time"

	"eucad/api/query"
	"eucad/api/service"
	"eucad/api/ssm/wire"
	"eucad/store/ssm"
)

type server struct{ service.Deps }

// New returns Parameter Store.
func New(d service.Deps) service.Service {
	s := &server{d}
	actions := service.Table[*server]{
		"AddTagsToResource":       service.Write((*server).addTagsToResource),
		"DeleteParameter":         service.Write((*server).deleteParameter),
		"DeleteParameters":        service.Write((*server).deleteParameters),
		"DescribeParameters":      service.Read((*server).describeParameters),
		"GetParameter":            service.Read((*server).getParameter),
		"GetParameterHistory":     service.Read((*server).getParameterHistory),
		"GetParameters":           service.Read((*server).getParameters),
		"GetParametersByPath":     service.Read((*server).getParametersByPath),
		"LabelParameterVersion":   service.Write((*server).labelParameterVersion),
		"ListTagsForResource":     service.Read((*server).listTagsForResource),
		"PutParameter":            service.Handle((*server).putParameter),
		"RemoveTagsFromResource":  service.Write((*server).removeTagsFromResource),
		"UnlabelParameterVersion": service.Write((*server).unlabelParameterVersion),
	}
	return service.Service{Title: "Systems Manager", Model: wire.Model, Actions: service.Bind(s, actions),
		Permissions: s.permissions()}
}

// empty is the answer of an operation that returns nothing.
type empty struct{}

func caller(ctx context.Context) string { return query.FromContext(ctx).Account }

// epoch returns a time as the JSON protocol has it.
func epoch(t time.Time) float64 { return float64(t.UnixMilli()) / 1000 }

// violation returns the Fault for a member that breaks a constraint of AWS's model. Unlike AWS,
// it does not repeat the member's value, which may be a secret.
func violation(member, constraint string, args ...any) error {
	return ssm.Invalid("1 validation error detected: Value at '"+member+"' failed to satisfy constraint: Member must "+
		constraint, args...)
}

// checkLength checks the length of a list or a string.
func checkLength(member string, length, low, high int) error {
	switch {
	case length < low:
		return violation(member, "have length greater than or equal to %d", low)
	case length > high:
		return violation(member, "have length less than or equal to %d", high)
	}
	return nil
}

// pageSize checks MaxResults, which is 10 unless it is given.
func pageSize(asked *int, limit int) (int, error) {
	switch {
	case asked == nil:
		return 10, nil
	case *asked < 1:
		return 0, violation("maxResults", "have value greater than or equal to 1")
	case *asked > limit:
		return 0, violation("maxResults", "have value less than or equal to %d", limit)
	}
	return *asked, nil
}
