package cloudformation

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/google/uuid"

	"eucad/api/authz"
	"eucad/api/cloudformation/resource"
	"eucad/api/cloudformation/template"
	"eucad/api/service/tags"
	"eucad/store"
	"eucad/store/cloud"
	cfn "eucad/store/module/cloudformation"
)

// nestedStack is a stack that its parent's steps start and wait for. It never rolls back by itself, and its cleanup
// waits for the parent's, so that the parent's rollback can take it back too.
func nestedStack() *resource.Type {
	with := func(do func(*host, context.Context, *resource.Step) error) resource.Operation {
		return resource.Operation{Coded: "NotificationARNs Parameters Tags.Key Tags.Value TemplateURL TimeoutInMinutes",
			Do: func(ctx context.Context, s *resource.Step) error { return do(s.Host.(*host), ctx, s) }}
	}
	return &resource.Type{Create: with((*host).changeChild), Update: with((*host).changeChild),
		Delete: with((*host).deleteChild), Attributes: map[string]string{"StackId": "ID"}}
}

// stableUUID returns a UUID that is the same in each run of a step. The standard library has no version 5.
func stableUUID(seed string) string { return uuid.NewSHA1(uuid.NameSpaceOID, []byte(seed)).String() }

func (s *server) newChild(parent *cfn.Stack, name, seed string) *cfn.Stack {
	return &cfn.Stack{ID: s.arn(parent.AccountID, "stack/"+name+"/"+stableUUID(seed)), AccountID: parent.AccountID,
		Name: name, ParentID: parent.ID, RootID: cmp.Or(parent.RootID, parent.ID), Depth: parent.Depth + 1,
		Status: cfn.ReviewInProgress}
}

func (s *server) findChild(ctx context.Context, account, id string) (child *cfn.Stack, err error) {
	err = s.DB.Read(ctx, func(rx store.Rx) (err error) {
		child, err = cfn.FindStack(ctx, rx, account, id)
		return err
	})
	return child, err
}

// childRequest returns the request that a resource of type AWS::CloudFormation::Stack stands for.
func (s *server) childRequest(
	ctx context.Context, parent *cfn.Settings, p resource.Values, r *redactor,
) (*request, error) {
	body, err := s.readObject(ctx, p.String("TemplateURL"), r.text)
	in := &request{body: body, parameters: map[string]*string{}, hidden: map[string]bool{}, unknown: map[string]bool{},
		secrets: slices.Collect(maps.Keys(r.secrets)), settings: cfn.Settings{Capabilities: parent.Capabilities,
			Tags: childTags(parent.Tags, p), NotificationARNs: parent.NotificationARNs}}
	if p.Has("NotificationARNs") && !resource.HasUnknown(p["NotificationARNs"]) {
		in.settings.NotificationARNs = p.Strings("NotificationARNs")
	}
	if len(in.settings.Tags) > tags.Max {
		return nil, invalid("A stack can have at most %d tags.", tags.Max)
	}
	for name, value := range p.Map("Parameters") {
		text, scalar := template.Text(value)
		switch {
		case resource.HasUnknown(value), strings.Contains(text, "{{resolve:"):
			in.unknown[name] = true
		case !scalar:
			return nil, invalid("Value of property Parameters must be an object with String (or simple type) properties")
		case r.reveals(text):
			in.hidden[name] = true
		}
		in.parameters[name] = &text
	}
	return in, err
}

// childTags returns the tags of a nested stack with these properties.
func childTags(inherited map[string]string, p resource.Values) map[string]string {
	all := map[string]string{}
	maps.Copy(all, inherited)
	for _, tag := range p.Maps("Tags") {
		all[tag.String("Key")] = tag.String("Value")
	}
	return all
}

// previewNested checks a nested stack's template, if that is known yet. It returns what happens to the resource.
func (p *proposal) previewNested(ctx context.Context, outer *request, def *template.Resource, c *config, a action) (
	action, error,
) {
	changes := a
	if a == keep || a == record {
		changes = update
	}
	if resource.HasUnknown(c.Properties["TemplateURL"]) || c.Properties["Parameters"] == (template.Unknown{}) {
		return changes, nil
	}
	child := p.newChild(p.stack, p.stack.Name+"-"+def.Name, def.Name)
	if a != create {
		stored, err := p.findChild(ctx, p.stack.AccountID, p.live[def.Name].PhysicalID)
		if stored == nil || stored.Status == cfn.DeleteComplete {
			return changes, err
		}
		child = stored
	}
	changed, err := p.proposeNested(ctx, def.Name, child, outer, c)
	switch f, _ := errors.AsType[*cloud.Fault](err); {
	case errors.Is(err, template.ErrUnknown):
		return changes, nil
	case cloud.FaultCode(err) == validationError && !outer.family.exceeded():
		p.refuse(def.Line, "%s (%s): %s", def.Name, def.Type, strings.ReplaceAll(f.Msg, "\n", "\n  "))
		return changes, nil
	case err != nil:
		return a, err
	}
	if changed {
		return changes, nil
	}
	return a, nil
}

// allowChild checks that the stack's principal may perform an action on a nested stack.
func allowChild(ctx context.Context, action string, child *cfn.Stack) error {
	need := authz.Permission{Action: "cloudformation:" + action, Resource: child.ID, Keys: resourceKeys(child)}
	return authz.Check(authz.Via(ctx, "cloudformation"), need)
}

// childOperation returns the operation that this step starts on the nested stack.
func (h *host) childOperation(kind string) cfn.Operation {
	own := &h.stack.Operation
	return cfn.Operation{ID: stableUUID(h.step.Token), Type: kind, Token: own.Token, Caller: own.Caller,
		OnFailure: doNothing, Force: own.Force, RetainExceptOnCreate: own.RetainExceptOnCreate, TagsOnly: own.TagsOnly}
}

// changeChild creates, updates or rolls back a nested stack, and waits for the result.
func (h *host) changeChild(ctx context.Context, s *resource.Step) error {
	fresh := h.newChild(h.stack, resource.GenerateName(s, 128), h.row.ID)
	child, err := h.findChild(ctx, h.account, cmp.Or(s.ID, fresh.ID))
	switch {
	case err != nil:
		return err
	case child == nil && s.Old == nil && h.cancelled:
		return resource.Wait("it has not begun")
	case child == nil && s.Old == nil:
		child, err = fresh, h.startChild(ctx, s, fresh)
	case child == nil || child.Status == cfn.DeleteComplete && s.Old != nil && !s.Rollback:
		return resource.Failf("The nested stack %s was deleted.", s.ID)
	case child.Operation.ID == stableUUID(s.Token) || s.Old == nil:
	case s.Rollback:
		return h.rollBackChild(ctx, s, child)
	default:
		err = h.startChild(ctx, s, child)
	}
	if err != nil {
		return err
	}
	switch s.ID = child.ID; {
	case child.Status == cfn.CreateComplete, child.Status.Cleanup():
		setOutputs(s, child)
		return nil
	case child.Status.InProgress() || child.Status == cfn.ReviewInProgress:
		return resource.WaitUntil(s.Now.Add(stepTimeout), "the nested stack is busy") // its own steps have deadlines
	case s.Old == nil:
		return resource.Failf("Embedded stack %s was not successfully created: %s", child.ID, child.Reason)
	}
	return resource.Failf("Embedded stack %s was not successfully updated: %s", child.ID, child.Reason)
}

func setOutputs(s *resource.Step, child *cfn.Stack) {
	clear(s.Attributes)
	for _, o := range child.Outputs {
		s.Attributes["Outputs."+o.Key] = o.Value
		if o.Secret {
			s.Attributes[noEchoAttribute+"Outputs."+o.Key] = true
		}
	}
}

// startChild begins the creation or the update of a nested stack. It changes child to what it has stored.
func (h *host) startChild(ctx context.Context, s *resource.Step, child *cfn.Stack) error {
	creating := child.Status == cfn.ReviewInProgress
	if err := allowChild(ctx, map[bool]string{true: "CreateStack", false: "UpdateStack"}[creating], child); err != nil {
		return err
	}
	if held := child.Operation.Held && child.Status.Cleanup(); !creating && !held {
		if err := checkUpdatable(child, true); err != nil {
			return err
		}
	}
	p, err := h.proposeChild(ctx, s, child)
	if err != nil {
		return err
	}
	op := h.childOperation("")
	op.Held, op.TimeoutMinutes = !creating, int64(s.New.Int("TimeoutInMinutes", 0))
	return h.DB.Write(ctx, func(tx store.Tx) error {
		st, err := h.reserve(ctx, tx, child)
		if err == nil {
			st.RoleARN = h.stack.RoleARN
			err = h.Save(ctx, tx, s.Journal)
		}
		if err != nil {
			return err
		}
		err = h.accept(ctx, tx, st, op, p)
		*child = *st
		return err
	})
}

func (h *host) proposeChild(ctx context.Context, s *resource.Step, child *cfn.Stack) (*proposal, error) {
	if h.stack.Operation.TagsOnly {
		return h.proposeChildTags(ctx, s, child)
	}
	in, err := h.childRequest(ctx, &h.stack.Settings, s.New, &h.redactor)
	if err != nil {
		return nil, err
	}
	clear(in.unknown) // the text of a resolved secret may look like a reference
	if err := checkTopics(ctx, h.stack, in.settings.NotificationARNs, h.Site.Region); err != nil {
		return nil, err
	}
	return h.propose(ctx, ctx, child, in)
}

// rollBackChild takes a nested stack back to its last stable version, from wherever the failed update has left it.
func (h *host) rollBackChild(ctx context.Context, s *resource.Step, child *cfn.Stack) error {
	op := h.childOperation("ROLLBACK")
	op.Held = true
	for _, skip := range h.stack.Operation.Skip {
		if name, logicalID, nested := strings.Cut(skip, "."); nested && name == child.Name {
			op.Skip = append(op.Skip, logicalID)
		} else if nested {
			op.Skip = append(op.Skip, skip)
		}
	}
	held := child.Operation.Held
	undoable := child.Status == cfn.UpdateCleanup || child.Status == cfn.UpdateFailed ||
		child.Status == cfn.UpdateRollbackFailed
	switch {
	case held && undoable, held && child.Status == cfn.UpdateInProgress && child.Operation.Abort == "":
		err := h.DB.Write(ctx, func(tx store.Tx) error {
			st, err := cfn.FindStack(ctx, tx.Rx, h.account, child.ID)
			switch {
			case st == nil || st.Pass != child.Pass:
				return err
			case undoable:
				return h.start(ctx, tx, st, op, cfn.UpdateRollbackInProgress)
			}
			st.Operation.Abort = "The update of the parent stack is being rolled back."
			return st.Save(ctx, tx)
		})
		return cmp.Or(err, resource.WaitUntil(s.Now.Add(stepTimeout), "the nested stack is rolling back"))
	case child.Busy() && child.Status.InProgress():
		return resource.WaitUntil(s.Now.Add(stepTimeout), "the nested stack is busy")
	}
	setOutputs(s, child)
	return nil
}

func (h *host) deleteChild(ctx context.Context, s *resource.Step) error {
	child, err := h.findChild(ctx, h.account, s.ID)
	switch {
	case child == nil || child.Status == cfn.DeleteComplete:
		return err
	case child.Status == cfn.DeleteFailed && child.Operation.ID == stableUUID(s.Token):
		return resource.Failf("Embedded stack %s was not successfully deleted: %s", child.ID, child.Reason)
	case child.Status == cfn.CreateInProgress || !child.Status.InProgress() || !child.Busy():
		if err := allowChild(ctx, "DeleteStack", child); err != nil {
			return err
		}
		op := h.childOperation("DELETE_STACK")
		op.Undoes = s.Rollback
		err = h.DB.Write(ctx, func(tx store.Tx) error {
			st, err := cfn.FindStack(ctx, tx.Rx, h.account, child.ID)
			if st == nil || st.Pass != child.Pass {
				return err
			}
			if err := checkUnused(ctx, tx.Rx, st); err != nil {
				return err
			}
			st.RoleARN = h.stack.RoleARN
			return h.start(ctx, tx, st, op, cfn.DeleteInProgress)
		})
		if cloud.FaultCode(err) == validationError { // the importer may be a sibling that is being deleted
			return resource.Retry(err)
		}
	}
	return cmp.Or(err, resource.WaitUntil(s.Now.Add(stepTimeout), "the nested stack is being deleted"))
}
