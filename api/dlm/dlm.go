// Package dlm serves Data Lifecycle Manager: snapshots and images on a schedule, with retention.
//
// One loop takes a step of whichever policy is due first (loop.go). A run lists its targets in the policy's row, and
// removes each in the transaction that adds its snapshots and their record, so no crash can repeat or skip one
// (run.go). Retention decides and deletes in one transaction, too (retention.go). Both use EC2's own code, and are
// authorized as the policy's role. The storage controller freezes the guest, as dlm.FrozenTag asks it to.
//
// https://docs.aws.amazon.com/dlm/latest/APIReference/
package dlm

import (
	"context"
	"slices"
	"strings"

	"eucad/api/authz"
	"eucad/api/dlm/wire"
	"eucad/api/ec2/action"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/dlm"
	"eucad/store/module/series"
)

const (
	principal      = "dlm.amazonaws.com"
	invalidRequest = "InvalidRequestException"
)

type server struct {
	service.Deps
	ec2    *action.Env
	series *series.Store
}

var actions = service.Table[*server]{
	"CreateLifecyclePolicy": service.Write((*server).createLifecyclePolicy),
	"DeleteLifecyclePolicy": service.Write((*server).deleteLifecyclePolicy),
	"GetLifecyclePolicies":  service.Read((*server).getLifecyclePolicies),
	"GetLifecyclePolicy":    service.Read((*server).getLifecyclePolicy),
	"ListTagsForResource":   service.Read((*server).listTagsForResource),
	"TagResource":           service.Write((*server).tagResource),
	"UntagResource":         service.Write((*server).untagResource),
	"UpdateLifecyclePolicy": service.Write((*server).updateLifecyclePolicy),
}

// New returns Data Lifecycle Manager.
func New(d service.Deps, ec2 *action.Env, metrics *series.Store) service.Service {
	s, permissions := &server{d, ec2, metrics}, authz.Declarations{}
	for name := range actions {
		permissions[name] = authz.InHandler("dlm:" + name)
	}
	permissions["GetLifecyclePolicies"] = authz.OnAny("dlm:GetLifecyclePolicies")
	return service.Service{Model: wire.Model, Title: "Data Lifecycle Manager", Actions: service.Bind(s, actions),
		Taggables:   taggables(d),
		Work:        listWork,
		Permissions: permissions, Codes: service.Codes{Invalid: invalidRequest},
		Controllers: []service.Controller{s.controller()}}
}

func (s *server) arn(p *dlm.Policy) string { return dlm.ARN(s.Site.Region, p.AccountID, p.ID) }

// open returns the caller's policy with that ID or ARN, if the caller may perform the current action on it.
func (s *server) open(ctx context.Context, rx store.Rx, name string, keys ...authz.Keys) (*dlm.Policy, error) {
	prefix := dlm.ARN(s.Site.Region, service.Account(ctx), "")
	id := strings.TrimPrefix(name, prefix)
	p, _, err := dlm.Policies.Find(ctx, rx, id)
	if err != nil {
		return nil, err
	}
	if p.AccountID != service.Account(ctx) {
		p, err = dlm.Policy{}, cloud.Faultf("ResourceNotFoundException", "The policy %s was not found.", cloud.Clip(name))
	}
	need := authz.Permission{Action: "dlm:" + query.FromContext(ctx).Action, Resource: prefix + id,
		Keys: slices.Concat(keys...)}
	for key, value := range p.Tags {
		need.Keys.Add("aws:ResourceTag/"+key, value)
	}
	if err := authz.Check(ctx, need); err != nil {
		return nil, err
	}
	return &p, err
}

func invalid(format string, args ...any) error { return cloud.Faultf(invalidRequest, format, args...) }
