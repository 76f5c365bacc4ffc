// Package stack has the console's pages for CloudFormation's stacks and change sets.
//
// Pages name a stack by its ID where they can, because only the ID still finds a deleted stack.
package stack

import (
	"cmp"
	"strings"

	"eucad/api/cloudformation/wire"
	"eucad/api/console/cache"
	trail "eucad/api/console/history"
	"eucad/api/console/owner"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store/cloud"
)

const (
	base   = "/stacks"
	prefix = "cloudformation:"

	stackType = "AWS::CloudFormation::Stack"
)

// Register adds the pages.
func Register(o page.Router) {
	o.Page(base, list)
	o.Page(base+"/detail", trail.Linked(tab(overview)))
	o.Page(base+"/resources", tab(resourceList))
	o.Page(base+"/template", tab(templateView))
	o.Page(base+"/change-sets", tab(changeSetList))
	o.Page(base+"/drift", tab(driftView))
	o.Action(base+"/detect-drift", detectDrift)
	o.Form(base+"/create", createForm, create)
	o.Form(base+"/update", updateForm, createChangeSet)
	o.Page(base+"/change-set", changeSetDetail)
	o.Form(base+"/execute", executeForm, execute)
	o.Form(base+"/delete-change-set", deleteChangeSetForm, deleteChangeSet)
	o.Form(base+"/cancel", cancelForm, cancel)
	o.Form(base+"/roll-back", rollBackForm, rollBack)
	o.Form(base+"/continue-rollback", continueForm, continueRollback)
	o.Form(base+"/protection", protectionForm, setProtection)
	o.Form(base+"/delete", deleteForm, remove)
}

var parent = ui.Link("Stacks", base)

// Link returns a link to the page of the stack that has an ID or a name.
func Link(id string) ui.Value { return owner.StackLink(id) }

// nameOf returns the name in the ARN of a stack or a change set.
func nameOf(id string) string { return Link(id).Text }

func button(r *page.Request, label, path, id, action string) ui.Action {
	return r.Action(label, page.URL(base+path, "name", id), prefix+action)
}

// Token returns the posted form's idempotency token, or nil.
func Token(r *page.Request) *string { return service.Optional(r.ClientToken()) }

// List returns the account's stacks, except the deleted ones.
func List(r *page.Request) ([]wire.Stack, error) {
	return page.Items(r, page.Collection[wire.Stack]{Name: "stacks", Table: "cloudformation_stack",
		Key:  func(x *wire.Stack) (id, order string) { return *x.StackId, "" },
		List: func([]string) ([]wire.Stack, error) { return readStacks(r) }})
}

func readStacks(r *page.Request) ([]wire.Stack, error) {
	return r.All(&wire.DescribeStacksInput{}, func(out *wire.DescribeStacksOutput) []wire.Stack { return out.Stacks })
}

// FromURL returns the stack that the parameter name names.
func FromURL(r *page.Request) (*wire.Stack, error) {
	if r.Value("name") == "" {
		return nil, page.ErrNotFound
	}
	out, err := r.Call[wire.DescribeStacksOutput](&wire.DescribeStacksInput{StackName: r.Optional("name")})
	if cloud.FaultCode(err) == validationError { // CloudFormation has no code for a missing stack
		return nil, page.ErrNotFound
	} else if err != nil || len(out.Stacks) == 0 {
		return nil, cmp.Or(err, page.ErrNotFound)
	}
	return &out.Stacks[0], nil
}

const validationError = "ValidationError"

// status returns the badge of a stack, a resource, a change set or a drift.
func status(name *string) ui.Value {
	switch s := query.Val(name); {
	case strings.HasSuffix(s, "FAILED"), s == "DELETED":
		return ui.Badge(s, ui.Bad)
	case strings.Contains(s, "ROLLBACK"), s == "DRIFTED", s == "MODIFIED":
		return ui.Badge(s, ui.Warning)
	case strings.HasSuffix(s, "IN_PROGRESS"), strings.HasSuffix(s, "PENDING"):
		return ui.Badge(s, ui.Busy)
	case s == "CREATE_COMPLETE", s == "UPDATE_COMPLETE", s == "EXECUTE_COMPLETE", s == "AVAILABLE", s == "IN_SYNC":
		return ui.Badge(s, ui.Good)
	default:
		return ui.Badge(s, ui.Neutral)
	}
}

// orFailure returns c, or why it could not be read.
func orFailure(c ui.Component, err error) ui.Component {
	if err != nil {
		return ui.Failed(err)
	}
	return c
}

func list(r *page.Request) (*ui.Page, error) {
	create := r.Action("Create stack", base+"/create", prefix+"CreateStack")
	t := ui.Table{Label: parent.Text, Columns: []string{"Name", "Status", "Drift", "Changed", "Description"},
		Empty: ui.Empty{Text: "No stacks yet. A stack creates, updates and deletes the resources of a CloudFormation " +
			"template together.", Actions: []ui.Action{create}}}
	read := func(rows *page.Rows) error {
		stacks, err := List(r)
		for _, s := range stacks {
			name := Link(*s.StackId)
			if s.ParentId != nil {
				name.Note = "Nested in " + nameOf(*s.ParentId)
			}
			rows.Add("", name, status(s.StackStatus), status(query.Val(s.DriftInformation).StackDriftStatus),
				ui.Time(*cmp.Or(s.LastUpdatedTime, s.CreationTime)), ui.Text(query.Val(s.Description)))
		}
		return err
	}
	t, _, err := r.Paged(t, page.Listing{Read: read, Filters: []string{"Status"},
		Watch: cache.Tables("cloudformation_stack")})
	return &ui.Page{Title: parent.Text, Live: true, Body: []ui.Component{t},
		Actions: []ui.Action{create.As(ui.Primary)}}, err
}
