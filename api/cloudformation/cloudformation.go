// Package cloudformation serves CloudFormation: stacks of resources that a template describes.
//
// A request checks its template and previews it against the stack's rows (proposal.go), so that whatever is not served
// is refused before anything is created. It then stores a version, and sets the stack's status (operation.go).
//
// One loop does the rest (loop.go). Each turn on a stack runs the steps that are due, asks the planner which can begin
// next (plan.go), and commits all of that at once (turn.go). A creation, an update and a rollback all converge on a
// version, and what is left over is deleted last. Steps call the other services' APIs as the stack's role or caller,
// through package resource, whose journal makes each call happen once. The loop's memory is only a cache of the rows.
//
// https://docs.aws.amazon.com/AWSCloudFormation/latest/APIReference/
package cloudformation

import (
	"context"
	"net/http"
	"slices"
	"strings"

	"eucad/api/authz"
	"eucad/api/cloudformation/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	cfn "eucad/store/module/cloudformation"
)

const (
	servicePrincipal = "cloudformation.amazonaws.com"
	validationError  = "ValidationError"
)

type server struct {
	service.Deps
	runs map[string]*run // the loop's, by stack ID

	invoker *Invoker
}

var actions = service.Table[*server]{
	"CancelUpdateStack":                 service.Write((*server).cancelUpdateStack),
	"ContinueUpdateRollback":            service.Prepare((*server).prepareContinue, (*server).continueUpdateRollback),
	"CreateChangeSet":                   service.Prepare((*server).prepareChangeSet, (*server).createChangeSet),
	"CreateStack":                       service.Prepare((*server).prepareCreate, (*server).createStack),
	"DeleteChangeSet":                   service.Write((*server).deleteChangeSet),
	"DeleteStack":                       service.Prepare((*server).prepareDelete, (*server).deleteStack),
	"DescribeAccountLimits":             service.Read((*server).describeAccountLimits),
	"DescribeChangeSet":                 service.Read((*server).describeChangeSet),
	"DescribeEvents":                    service.Read((*server).describeEvents),
	"DescribeStackDriftDetectionStatus": service.Read((*server).describeStackDriftDetectionStatus),
	"DescribeStackEvents":               service.Read((*server).describeStackEvents),
	"DescribeStackResource":             service.Read((*server).describeStackResource),
	"DescribeStackResourceDrifts":       service.Read((*server).describeStackResourceDrifts),
	"DescribeStackResources":            service.Read((*server).describeStackResources),
	"DescribeStacks":                    service.Read((*server).describeStacks),
	"DetectStackDrift":                  service.Write((*server).detectStackDrift),
	"DetectStackResourceDrift":          service.Prepare((*server).prepareDrift, (*server).detectStackResourceDrift),
	"ExecuteChangeSet":                  service.Write((*server).executeChangeSet),
	"GetStackPolicy":                    service.Read((*server).getStackPolicy),
	"GetTemplate":                       service.Handle((*server).getTemplate),
	"GetTemplateSummary":                service.Handle((*server).getTemplateSummary),
	"ListChangeSets":                    service.Read((*server).listChangeSets),
	"ListExports":                       service.Read((*server).listExports),
	"ListImports":                       service.Read((*server).listImports),
	"ListStackResources":                service.Read((*server).listStackResources),
	"ListStacks":                        service.Read((*server).listStacks),
	"RollbackStack":                     service.Prepare((*server).prepareRollback, (*server).rollbackStack),
	"SetStackPolicy":                    service.Prepare((*server).preparePolicy, (*server).setStackPolicy),
	"SignalResource":                    service.Write((*server).signalResource),
	"UpdateStack":                       service.Prepare((*server).prepareUpdate, (*server).updateStack),
	"UpdateTerminationProtection":       service.Write((*server).updateTerminationProtection),
	"ValidateTemplate":                  service.Handle((*server).validateTemplate),
}

// New returns CloudFormation.
func New(d service.Deps, invoker *Invoker) service.Service {
	s, permissions := &server{d, map[string]*run{}, invoker}, authz.Declarations{}
	for name := range actions {
		permissions[name] = authz.InHandler("cloudformation:" + name)
	}
	for _, name := range []string{"DescribeAccountLimits", "DescribeStackDriftDetectionStatus", "ListExports",
		"ListImports", "ListStacks", "ValidateTemplate"} {
		permissions[name] = authz.OnAny("cloudformation:" + name)
	}
	return service.Service{Model: wire.Model, Title: "CloudFormation", Actions: service.Bind(s, actions),
		Taggables:   taggables(d),
		Work:        listWork,
		Permissions: permissions, Uploads: map[string]http.HandlerFunc{responsePath: s.serveResponse},
		Codes: service.Codes{Invalid: validationError, ClientToken: "TokenAlreadyExistsException",
			Throttled: "Throttling"},
		Options: map[string]service.Options{
			"*":                     {KeepEmpty: []string{"*"}},
			"DescribeChangeSet":     {PageSize: 1000},
			"DescribeStackResource": {Rate: 100}, // every instance of a group calls these two
			"SignalResource":        {Rate: 100},
		},
		Loops: []service.Loop{{Name: "stacks", Until: s.takeTurns, On: []store.Kind{cfn.KindStack}}}}
}

func (s *server) arn(account, resource string) string {
	return "arn:aws:cloudformation:" + s.Site.Region + ":" + account + ":" + resource
}

// find returns the caller's stack with that name or ID, or nil, if the caller may perform the current action on it.
func (s *server) find(ctx context.Context, rx store.Rx, name string, keys ...authz.Keys) (*cfn.Stack, error) {
	st, err := cfn.FindStack(ctx, rx, service.Account(ctx), name)
	if err != nil {
		return nil, err
	}
	need := authz.Permission{Action: "cloudformation:" + query.FromContext(ctx).Action, Resource: name,
		Keys: slices.Concat(keys...)}
	if st != nil {
		need.Resource, need.Keys = st.ID, append(need.Keys, resourceKeys(st)...)
	} else if !strings.HasPrefix(name, "arn:") {
		need.Resource = s.arn(service.Account(ctx), "stack/"+name+"/*")
	}
	if err := authz.Check(ctx, need); err != nil {
		return nil, err
	}
	return st, nil
}

func resourceKeys(st *cfn.Stack) (keys authz.Keys) {
	for key, value := range st.Tags {
		keys.Add("aws:ResourceTag/"+key, value)
	}
	return keys
}

// open is find for a stack that must exist.
func (s *server) open(ctx context.Context, rx store.Rx, name string, keys ...authz.Keys) (*cfn.Stack, error) {
	st, err := s.find(ctx, rx, name, keys...)
	switch {
	case st != nil || err != nil:
		return st, err
	case slices.Contains([]string{"DescribeStacks", "DescribeStackResources", "GetTemplate", "GetTemplateSummary",
		"ListStackResources"}, query.FromContext(ctx).Action): // clients look for these texts
		return nil, invalid("Stack with id %s does not exist", cloud.Clip(name))
	}
	return nil, invalid("Stack [%s] does not exist", cloud.Clip(name))
}

func invalid(format string, args ...any) error {
	return cloud.Faultf(validationError, format, args...)
}
