package stack

import (
	"path"
	"slices"
	"strings"

	"eucad/api/cloudformation/wire"
	"eucad/api/console/iam/entity"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/query"
)

// tab returns the builder of one of a stack's pages, which differ only in their bodies.
func tab(body func(*page.Request, *wire.Stack) []ui.Component) page.Builder {
	return func(r *page.Request) (*ui.Page, error) {
		s, err := FromURL(r)
		if err != nil {
			return nil, err
		}
		p := &ui.Page{Title: *s.StackName, Parent: parent, Status: status(s.StackStatus), Intro: query.Val(s.Description),
			Actions: actions(r, s), Body: body(r, s), Live: true}
		if s.ParentId != nil {
			p.Parent = Link(*s.ParentId)
		}
		for _, t := range []ui.Value{ui.Link("Overview", "/detail"), ui.Link("Resources", "/resources"),
			ui.Link("Template", "/template"), ui.Link("Change sets", "/change-sets"), ui.Link("Drift", "/drift")} {
			if t.URL = base + t.URL; t.URL == r.URL.Path { // a tab is marked only if it has the request's query
				t.URL = r.URL.RequestURI()
			} else {
				t.URL = page.URL(t.URL, "name", *s.StackId)
			}
			p.Tabs = append(p.Tabs, t)
		}
		return p, nil
	}
}

// actions returns what the stack's status permits. A nested stack is changed through its root.
func actions(r *page.Request, s *wire.Stack) (all []ui.Action) {
	add := func(label, path, action string, style ui.Style) {
		all = append(all, button(r, label, path, *s.StackId, action).As(style))
	}
	if *s.StackStatus == "DELETE_COMPLETE" {
		return []ui.Action{r.Action("Restore volumes", "/recycle-bin", "ec2:ListVolumesInRecycleBin")}
	}
	if s.ParentId != nil {
		return nil
	}
	switch *s.StackStatus {
	case "CREATE_COMPLETE", "UPDATE_COMPLETE", "UPDATE_ROLLBACK_COMPLETE":
		add("Update", "/update", "CreateChangeSet", ui.Primary)
	case "CREATE_FAILED", "UPDATE_FAILED":
		add("Update", "/update", "CreateChangeSet", ui.Primary)
		add("Roll back", "/roll-back", "RollbackStack", "")
	case "UPDATE_IN_PROGRESS":
		add("Cancel update", "/cancel", "CancelUpdateStack", "")
	case "UPDATE_ROLLBACK_FAILED":
		add("Continue rollback", "/continue-rollback", "ContinueUpdateRollback", ui.Primary)
	}
	add("Termination protection", "/protection", "UpdateTerminationProtection", "")
	add("Delete", "/delete", "DeleteStack", ui.Danger)
	return all
}

func overview(r *page.Request, s *wire.Stack) []ui.Component {
	return append(failures(r, s), Waits(r, s), outputs(s), eventList(r, s), details(s))
}

func outputs(s *wire.Stack) ui.Component {
	if len(s.Outputs) == 0 {
		return nil
	}
	t := ui.Table{Label: "Outputs", Columns: []string{"Key", "Value", "Export name", "Description"}}
	for _, o := range s.Outputs {
		t.Add("", ui.Text(*o.OutputKey), ui.Mono(query.Val(o.OutputValue)), ui.Text(query.Val(o.ExportName)),
			ui.Text(query.Val(o.Description)))
	}
	return ui.Box(t.Label, t)
}

func details(s *wire.Stack) ui.Component {
	role := ui.Text("None: it acts as the caller")
	if s.RoleARN != nil {
		role = entity.Role.Named(path.Base(*s.RoleARN)).Link()
	}
	var tags ui.Value
	for line := range strings.Lines(tagLines(s.Tags)) {
		tags.Items = append(tags.Items, ui.Text(line))
	}
	var d ui.Details
	d.Add("Status reason", ui.Text(query.Val(s.StackStatusReason)))
	d.Add("Created", ui.Time(*s.CreationTime))
	d.Add("Updated", ui.Time(query.Val(s.LastUpdatedTime)))
	d.Add("Role", role)
	d.Add("Capabilities", ui.Text(strings.Join(s.Capabilities, ", ")))
	d.Add("Termination protection", ui.YesNo(query.Val(s.EnableTerminationProtection)))
	d.Add("Tags", tags)
	d.Add("ID", ui.Mono(*s.StackId))
	return ui.Box("Details", d)
}

// resourcesOf returns the stack's resources, except the deleted ones.
func resourcesOf(r *page.Request, s *wire.Stack) ([]wire.StackResourceSummary, error) {
	all, err := r.All(&wire.ListStackResourcesInput{StackName: s.StackId},
		func(out *wire.ListStackResourcesOutput) []wire.StackResourceSummary {
			return out.StackResourceSummaries
		})
	return slices.DeleteFunc(all, func(x wire.StackResourceSummary) bool {
		return *x.ResourceStatus == "DELETE_COMPLETE"
	}), err
}

func resourceList(r *page.Request, s *wire.Stack) []ui.Component {
	all, err := resourcesOf(r, s)
	t := ui.Table{Label: "Resources", Columns: []string{"Logical ID", "Type", "Resource", "Status", "Reason"},
		Empty: ui.Empty{Text: "The stack has no resources."}}
	nested := ui.Table{Label: "Nested stacks", Columns: []string{"Logical ID", "Stack", "Status"}}
	for _, x := range all {
		name, link := ui.Text(*x.LogicalResourceId), physical(r, x.ResourceType, x.PhysicalResourceId)
		t.Add("", name, ui.Text(*x.ResourceType), link, status(x.ResourceStatus), ui.Text(query.Val(x.ResourceStatusReason)))
		if *x.ResourceType == stackType {
			nested.Add("", name, link, status(x.ResourceStatus))
		}
	}
	body := []ui.Component{orFailure(r.List(t, "Type", "Status"), err)}
	if nested.Rows != nil {
		body = append(body, ui.Box(nested.Label, nested))
	}
	return body
}

func templateOf(r *page.Request, s *wire.Stack, stage string) (string, error) {
	out, err := r.Call[wire.GetTemplateOutput](&wire.GetTemplateInput{StackName: s.StackId, TemplateStage: &stage})
	return query.Val(out.TemplateBody), err
}

func templateView(r *page.Request, s *wire.Stack) []ui.Component {
	text, err := templateOf(r, s, "Original")
	code := ui.Code{Label: "As submitted", Text: text, Filename: *s.StackName + ".template"}
	return []ui.Component{parameterList(s.Parameters), ui.Box("Template", orFailure(code, err))}
}

func parameterList(all []wire.Parameter) ui.Component {
	if len(all) == 0 {
		return nil
	}
	t := ui.Table{Label: "Parameters", Columns: []string{"Key", "Value"}}
	for _, p := range all {
		t.Add("", ui.Text(*p.ParameterKey),
			ui.Value{Text: query.Val(p.ParameterValue), Mono: true, Note: query.Val(p.ResolvedValue)})
	}
	return ui.Box(t.Label, t)
}
