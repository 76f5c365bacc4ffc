package cloudformation

import (
	"cmp"
	"context"
	"slices"
	"uuid"

	"eucad/api/authz"
	"eucad/api/cloudformation/wire"
	"eucad/api/protocol"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/api/service/tags"
	"eucad/store"
	"eucad/store/cloud"
	cfn "eucad/store/module/cloudformation"
)

// A submission is what CreateStack, UpdateStack and CreateChangeSet have in common.
type submission struct {
	name                string
	body, url, role     *string
	usePrevious         *bool
	parameters          []wire.Parameter
	tags                []wire.Tag
	topics              []string
	capabilities, types []string
	changeSet, nested   bool
	keys                authz.Keys
}

// A prepared request is ready for its transaction. It brings along a refusal that depends on the stack's state, because
// a repeated client token must get the first answer instead.
type prepared[In any] struct {
	in       In
	proposal *proposal
	policies [2]string // the stack's new one, and that for this update
	refusal  error
}

// submit authorizes a submission, and proposes it for the stack that check returns. check gets nil if there is none.
func (s *server) submit(ctx context.Context, sub submission, check func(*cfn.Stack) (*cfn.Stack, error)) (
	p *proposal, refusal, err error,
) {
	keys := slices.Concat(sub.keys, tags.From(sub.tags).Keys(), roleKeys(sub.role))
	keys.AddIfSet("cloudformation:TemplateUrl", query.Val(sub.url))
	if len(sub.types) > 0 {
		keys.Add("cloudformation:ResourceTypes", sub.types...)
	}
	var st *cfn.Stack
	err = s.DB.Read(ctx, func(rx store.Rx) (err error) {
		st, err = s.find(ctx, rx, sub.name, keys)
		return err
	})
	if err != nil {
		return nil, nil, err
	}
	if st, refusal = check(st); refusal != nil {
		return nil, refusal, nil
	}
	in, err := s.readRequest(ctx, st, sub)
	if err != nil {
		return nil, nil, err
	}
	acting, err := s.passRole(ctx, st, sub.role)
	if err != nil {
		return nil, nil, err
	}
	if ctx.Value(tagsOnlyKey{}) != nil {
		p, refusal = s.proposeTags(ctx, st, in.settings.Tags)
	} else {
		p, refusal = s.propose(acting, ctx, st, in)
	}
	return p, refusal, nil
}

func roleKeys(role *string) (keys authz.Keys) {
	keys.AddIfSet("cloudformation:RoleArn", query.Val(role))
	return keys
}

var tagRules = tags.Rules{Invalid: validationError, TooMany: validationError}

func (s *server) readRequest(ctx context.Context, st *cfn.Stack, sub submission) (in *request, err error) {
	in = &request{parameters: map[string]*string{}, resourceTypes: sub.types, changeSet: sub.changeSet,
		nestedSets: sub.nested, settings: cfn.Settings{Capabilities: sub.capabilities, Tags: st.Tags,
			NotificationARNs: st.NotificationARNs}}
	if !query.Val(sub.usePrevious) {
		in.body, err = s.readTemplate(ctx, sub.body, sub.url)
		in.body = append([]byte{}, in.body...) // an empty template is not the previous one
	} else if in.body = nil; sub.body != nil || sub.url != nil {
		err = invalid("You cannot specify both UsePreviousTemplate and a template")
	}
	if err != nil {
		return nil, err
	}
	for _, p := range sub.parameters {
		key := query.Val(p.ParameterKey)
		switch previous := query.Val(p.UsePreviousValue); {
		case previous && query.Val(p.ParameterValue) != "":
			return nil, invalid("Invalid input for parameter key %s. Cannot specify usePreviousValue as true and non "+
				"empty value for a parameter", cloud.Clip(key))
		case previous:
			in.parameters[key] = nil
		case p.ParameterValue != nil:
			in.parameters[key] = p.ParameterValue
		}
	}
	if sub.tags != nil {
		in.settings.Tags = nil
		if err := tagRules.Add(ctx, &in.settings.Tags, tags.From(sub.tags)); err != nil {
			return nil, err
		}
	}
	if sub.topics != nil {
		in.settings.NotificationARNs = sub.topics
	}
	return in, checkTopics(ctx, st, in.settings.NotificationARNs, s.Site.Region)
}

// newStack returns a stack that is not stored yet.
func (s *server) newStack(ctx context.Context, name string) (*cfn.Stack, error) {
	const pattern = "[a-zA-Z][-a-zA-Z0-9]*"
	if len(name) > 128 || !protocol.Matches(pattern, name) {
		return nil, service.Violation(ctx, "stackName", "satisfy regular expression pattern: %s, with at most 128 characters",
			pattern)
	}
	account := service.Account(ctx)
	return &cfn.Stack{ID: s.arn(account, "stack/"+name+"/"+uuid.New().String()), AccountID: account, Name: name,
		Status: cfn.ReviewInProgress}, nil
}

func alreadyExists(name string) error {
	return cloud.Faultf("AlreadyExistsException", "Stack [%s] already exists", name)
}

// reserve returns the stored form of a stack for which a proposal was made. It adds a new one.
func (s *server) reserve(ctx context.Context, tx store.Tx, seen *cfn.Stack) (*cfn.Stack, error) {
	st, err := cfn.FindStack(ctx, tx.Rx, seen.AccountID, seen.Name)
	switch {
	case err != nil:
		return nil, err
	case seen.Revision == 0 && st != nil:
		return nil, alreadyExists(seen.Name)
	case seen.Revision == 0:
		fresh := *seen
		fresh.Created = tx.Now()
		if err := tx.Allow(ctx, seen.AccountID, cfn.QuotaStacks, 1); err != nil {
			return nil, err
		}
		return &fresh, fresh.Save(ctx, tx)
	case st == nil || st.ID != seen.ID || st.Pass != seen.Pass:
		return nil, invalid("Stack:%s was changed by another request and can not be updated.", seen.ID)
	}
	return st, nil
}

// accept stores a proposal's version, and begins the operation that leads to it.
func (s *server) accept(ctx context.Context, tx store.Tx, st *cfn.Stack, op cfn.Operation, p *proposal) error {
	if err := p.version.save(ctx, tx, st); err != nil {
		return err
	}
	op.TagsOnly = p.tagsOnly
	return s.startChange(ctx, tx, st, op, p.version)
}

// checkDeployment returns whether a request disables rollback, in either of its ways.
func checkDeployment(c *wire.DeploymentConfig, disableRollback *bool) (bool, error) {
	if c == nil {
		return query.Val(disableRollback), nil
	}
	if query.Val(c.Mode) == "EXPRESS" {
		return false, invalid("The deployment mode EXPRESS is not supported by this cloud.")
	}
	return query.Val(disableRollback) || query.Val(c.DisableRollback), nil
}

func onFailure(disableRollback bool) string {
	if disableRollback {
		return doNothing
	}
	return rollBack
}

func (s *server) prepareCreate(
	ctx context.Context, in *wire.CreateStackInput,
) (*prepared[*wire.CreateStackInput], error) {
	if in.OnFailure != nil && query.Val(in.DisableRollback) {
		return nil, invalid("You can specify either DisableRollback or OnFailure, but not both.")
	}
	out := &prepared[*wire.CreateStackInput]{in: in}
	var err error
	out.proposal, out.refusal, err = s.submit(ctx, submission{name: *in.StackName, body: in.TemplateBody,
		url: in.TemplateURL, role: in.RoleARN, parameters: in.Parameters, tags: in.Tags, topics: in.NotificationARNs,
		capabilities: in.Capabilities, types: in.ResourceTypes, keys: policyKeys(in.StackPolicyURL)},
		func(st *cfn.Stack) (*cfn.Stack, error) {
			if st != nil {
				return nil, alreadyExists(st.Name)
			}
			return s.newStack(ctx, *in.StackName)
		})
	if err == nil {
		out.policies[0], err = s.readPolicy(ctx, in.StackPolicyBody, in.StackPolicyURL)
	}
	return out, err
}

func (s *server) createStack(
	ctx context.Context, tx store.Tx, p *prepared[*wire.CreateStackInput],
) (*wire.CreateStackOutput, error) {
	in, op := p.in, newOperation(ctx, "")
	disable, err := checkDeployment(in.DeploymentConfig, in.DisableRollback)
	if err = cmp.Or(err, p.refusal); err != nil {
		return nil, err
	}
	op.OnFailure, op.TimeoutMinutes = cmp.Or(query.Val(in.OnFailure), onFailure(disable)), query.Val(in.TimeoutInMinutes)
	op.RetainExceptOnCreate = query.Val(in.RetainExceptOnCreate)
	st, err := s.reserve(ctx, tx, p.proposal.stack)
	if err != nil {
		return nil, err
	}
	st.RoleARN, st.Policy, st.Protected = query.Val(in.RoleARN), p.policies[0], query.Val(in.EnableTerminationProtection)
	return &wire.CreateStackOutput{StackId: &st.ID, OperationId: &op.ID}, s.accept(ctx, tx, st, op, p.proposal)
}

// checkUpdatable refuses an update in the stack's status. A failed stack can only be updated without a rollback, which
// would have to undo the earlier attempts too.
func checkUpdatable(st *cfn.Stack, disableRollback bool) error {
	switch st.Status {
	case cfn.CreateComplete, cfn.UpdateComplete, cfn.UpdateRollbackComplete:
		return nil
	case cfn.CreateFailed, cfn.UpdateFailed:
		if disableRollback {
			return nil
		}
		return invalid("This stack is currently in a non-terminal [%s] state. To update the stack from this state, "+
			"please use the disable-rollback parameter with update-stack API. To rollback to the last known good "+
			"state, use the rollback-stack API", st.Status)
	}
	return invalid("Stack:%s is in %s state and can not be updated.", st.ID, st.Status)
}

// checkIndependent refuses to operate on a nested stack that its parent's operation has not finished with.
func checkIndependent(ctx context.Context, rx store.Rx, st *cfn.Stack) error {
	if st.RootID == "" {
		return nil
	}
	root, err := cfn.FindStack(ctx, rx, st.AccountID, st.RootID)
	if root != nil && root.Status != cfn.DeleteComplete && root.Status != cfn.DeleteFailed &&
		root.Status != cfn.RollbackFailed && (root.Status.InProgress() || st.Operation.Held) {
		return invalid("Stack:%s is a nested stack, and its root stack %s is in %s state.", st.ID, root.Name, root.Status)
	}
	return err
}

func (s *server) prepareUpdate(
	ctx context.Context, in *wire.UpdateStackInput,
) (*prepared[*wire.UpdateStackInput], error) {
	disable, err := checkDeployment(in.DeploymentConfig, in.DisableRollback)
	if err != nil {
		return nil, err
	}
	out := &prepared[*wire.UpdateStackInput]{in: in}
	keys := policyKeys(cmp.Or(in.StackPolicyURL, in.StackPolicyDuringUpdateURL))
	out.proposal, out.refusal, err = s.submit(ctx, submission{name: *in.StackName, body: in.TemplateBody,
		url: in.TemplateURL, usePrevious: in.UsePreviousTemplate, role: in.RoleARN, parameters: in.Parameters,
		tags: in.Tags, topics: in.NotificationARNs, capabilities: in.Capabilities, types: in.ResourceTypes, keys: keys},
		func(st *cfn.Stack) (*cfn.Stack, error) {
			if st == nil {
				return nil, invalid("Stack [%s] does not exist", cloud.Clip(*in.StackName))
			}
			return st, checkUpdatable(st, disable)
		})
	if err != nil || out.refusal != nil {
		return out, err
	}
	var errs [2]error
	out.policies[0], errs[0] = s.readPolicy(ctx, in.StackPolicyBody, in.StackPolicyURL)
	out.policies[1], errs[1] = s.readPolicy(ctx, in.StackPolicyDuringUpdateBody, in.StackPolicyDuringUpdateURL)
	st := out.proposal.stack
	if out.policies != [2]string{} { // or a user could lift the protection that they may not change
		err = authz.Check(ctx, authz.Permission{Action: "cloudformation:SetStackPolicy", Resource: st.ID,
			Keys: slices.Concat(keys, resourceKeys(st))})
	}
	if !out.proposal.changed() && cmp.Or(query.Val(in.RoleARN), st.RoleARN) == st.RoleARN &&
		cmp.Or(out.policies[0], st.Policy) == st.Policy {
		out.refusal = invalid("No updates are to be performed.")
	}
	return out, cmp.Or(errs[0], errs[1], err)
}

func (s *server) updateStack(
	ctx context.Context, tx store.Tx, p *prepared[*wire.UpdateStackInput],
) (*wire.UpdateStackOutput, error) {
	if p.refusal != nil {
		return nil, p.refusal
	}
	st, err := s.reserve(ctx, tx, p.proposal.stack)
	if err == nil {
		err = checkIndependent(ctx, tx.Rx, st)
	}
	if err != nil {
		return nil, err
	}
	in, op := p.in, newOperation(ctx, "")
	disable, _ := checkDeployment(in.DeploymentConfig, in.DisableRollback)
	op.OnFailure, op.RetainExceptOnCreate = onFailure(disable), query.Val(in.RetainExceptOnCreate)
	op.Policy, st.Policy = p.policies[1], cmp.Or(p.policies[0], st.Policy)
	st.RoleARN = cmp.Or(query.Val(in.RoleARN), st.RoleARN)
	return &wire.UpdateStackOutput{StackId: &st.ID, OperationId: &op.ID}, s.accept(ctx, tx, st, op, p.proposal)
}
