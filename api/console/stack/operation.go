package stack

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"eucad/api/cloudformation/wire"
	"eucad/api/console/page"
	"eucad/api/console/scaling"
	"eucad/api/console/ui"
	"eucad/api/query"
	"eucad/store/base/textfile"
	"eucad/store/base/textfile/yamltext"
)

// formAbout returns a form about the stack that the URL names.
func formAbout(r *page.Request, title, intro string, f ui.Form) (*ui.Page, *wire.Stack, error) {
	s, err := FromURL(r)
	if err != nil {
		return nil, nil, err
	}
	return &ui.Page{Title: title, Parent: Link(*s.StackId), Intro: intro, Form: &f}, s, nil
}

// confirm asks before an operation on the stack that the URL names.
func confirm(r *page.Request, c ui.Confirmation) (*ui.Page, error) {
	s, err := FromURL(r)
	if err != nil {
		return nil, err
	}
	c.Parent = Link(*s.StackId)
	return c.Page(), nil
}

// start begins an operation on the stack that the URL names, and leads to its events. input gets the stack's ID.
func start(r *page.Request, input func(id *string) any) (page.Outcome, error) {
	s, err := FromURL(r)
	if err != nil {
		return page.Outcome{}, err
	}
	return page.Outcome{URL: Link(*s.StackId).URL}, r.Exec(input(s.StackId))
}

func cancelForm(r *page.Request) (*ui.Page, error) {
	return confirm(r, ui.Confirmation{Verb: "Cancel update", Title: "Cancel the update?",
		Permission: prefix + "CancelUpdateStack",
		Effect: "The stack rolls back to its previous template. " +
			"The resources that the update has created are deleted."})
}

func cancel(r *page.Request) (page.Outcome, error) {
	return start(r, func(id *string) any {
		return &wire.CancelUpdateStackInput{StackName: id, ClientRequestToken: Token(r)}
	})
}

func rollBackForm(r *page.Request) (*ui.Page, error) {
	return confirm(r, ui.Confirmation{Verb: "Roll back", Title: "Roll the stack back?",
		Permission: prefix + "RollbackStack",
		Effect:     "The stack returns to its last stable state. The resources that were created since then are deleted."})
}

func rollBack(r *page.Request) (page.Outcome, error) {
	return start(r, func(id *string) any { return &wire.RollbackStackInput{StackName: id, ClientRequestToken: Token(r)} })
}

// failedResources returns f with a checkbox for each resource that has a status, or nothing if none has.
func failedResources(f ui.Field, all []wire.StackResourceSummary, status string) []ui.Field {
	for _, x := range all {
		if *x.ResourceStatus == status {
			f.Options = append(f.Options, ui.Options(*x.LogicalResourceId)...)
		}
	}
	if f.Type = ui.Checkboxes; f.Options == nil {
		return nil
	}
	return []ui.Field{f}
}

func continueForm(r *page.Request) (*ui.Page, error) {
	p, s, err := formAbout(r, "Continue the rollback?", "Fix the cause of its failure first, or skip the resource.",
		ui.Form{Submit: "Continue rollback", Permission: prefix + "ContinueUpdateRollback"})
	if err != nil {
		return nil, err
	}
	all, err := resourcesOf(r, s)
	p.Body = append(failures(r, s), orFailure(nil, err))
	p.Form.Fields = failedResources(ui.Field{Name: "ResourcesToSkip", Label: "Resources to skip",
		Help: "They stay as they are, and may then differ from the template."}, all, "UPDATE_FAILED")
	return p, nil
}

func continueRollback(r *page.Request) (page.Outcome, error) {
	return start(r, func(id *string) any {
		return &wire.ContinueUpdateRollbackInput{StackName: id, ClientRequestToken: Token(r),
			ResourcesToSkip: r.Values("ResourcesToSkip")}
	})
}

func protectionForm(r *page.Request) (*ui.Page, error) {
	p, s, err := formAbout(r, "Termination protection", "A protected stack cannot be deleted. It can still be updated.",
		ui.Form{Submit: "Save", Permission: prefix + "UpdateTerminationProtection"})
	if err != nil {
		return nil, err
	}
	p.Form.Fields = []ui.Field{{Name: "EnableTerminationProtection", Label: "Protect the stack", Type: ui.Checkbox,
		Value: strconv.FormatBool(query.Val(s.EnableTerminationProtection))}}
	return p, nil
}

func setProtection(r *page.Request) (page.Outcome, error) {
	id, on := r.Value("name"), r.Checked("EnableTerminationProtection")
	return page.Done(Link(id).URL, "Saved the termination protection."),
		r.Exec(&wire.UpdateTerminationProtectionInput{StackName: &id, EnableTerminationProtection: &on})
}

// deletionPolicies returns those of the stack's resources, which only its template has. A policy that a function
// computes is not a string.
func deletionPolicies(r *page.Request, s *wire.Stack) (map[string]any, error) {
	text, err := templateOf(r, s, "Processed")
	if err != nil {
		return nil, err
	}
	var t struct {
		Resources map[string]struct{ DeletionPolicy any }
	}
	if yamltext.IsJSON(text) { // a template's strings may have raw line breaks
		text = strings.Map(func(r rune) rune { return max(r, ' ') }, text)
	}
	if text, err = yamltext.ToJSON(text); err != nil || textfile.Unmarshal(text, &t) != nil {
		return nil, page.Invalid("", "The template's deletion policies cannot be read.")
	}
	policies := map[string]any{}
	for name, x := range t.Resources {
		policies[name] = x.DeletionPolicy
	}
	return policies, nil
}

// keptVolumes lists the volumes that outlive the instances and groups among the deleted resources.
func keptVolumes(r *page.Request, deleted []wire.StackResourceSummary) ([]ui.Value, error) {
	ids := map[string][]string{} // by type
	for _, x := range deleted {
		ids[*x.ResourceType] = append(ids[*x.ResourceType], query.Val(x.PhysicalResourceId))
	}
	names, instances := ids[groupType], ids["AWS::EC2::Instance"]
	groups, groupErr := scaling.Named(r, names[:min(len(names), page.PageSize)])
	for _, name := range slices.Sorted(maps.Keys(groups)) {
		instances = append(instances, scaling.Members(groups[name])...)
	}
	kept, err := scaling.KeptVolumes(r, instances)
	return slices.DeleteFunc(kept, func(v ui.Value) bool { return slices.Contains(ids["AWS::EC2::Volume"], v.Text) }),
		cmp.Or(groupErr, err)
}

func deleteForm(r *page.Request) (*ui.Page, error) {
	s, err := FromURL(r)
	if err != nil {
		return nil, err
	}
	c := ui.Confirmation{Verb: "Delete", What: "the stack", Parent: Link(*s.StackId), Permission: prefix + "DeleteStack"}
	if query.Val(s.EnableTerminationProtection) {
		lift := button(r, "Termination protection", "/protection", *s.StackId, "UpdateTerminationProtection")
		c.Refused, c.Body = true, []ui.Component{
			ui.Notice{Tone: ui.Warning, Text: "The stack is protected against deletion.", Actions: []ui.Action{lift}}}
		return c.Page(), nil
	}
	all, listErr := resourcesOf(r, s)
	policies, policyErr := deletionPolicies(r, s)
	c.Effect = "Its resources are deleted with their data, unless their DeletionPolicy retains them."
	c.Items = []ui.Value{c.Parent}
	kept := ui.Notice{Tone: ui.Neutral, Title: "This keeps:"}
	var ended []wire.StackResourceSummary
	for _, x := range all {
		item, list := physical(r, x.ResourceType, x.PhysicalResourceId), &c.Items
		item.Note = *x.LogicalResourceId + ", " + *x.ResourceType
		if *x.ResourceType == stackType {
			item.Note += ", with its resources"
		}
		switch policies[*x.LogicalResourceId] {
		case nil, "Delete":
		case "Retain", "RetainExceptOnCreate":
			list = &kept.Items
		case "Snapshot":
			item.Note += ", after a snapshot"
		default:
			item.Note += ", unless its computed DeletionPolicy retains it"
		}
		if item.Text != "" && list != &kept.Items {
			ended = append(ended, x)
		}
		if item.Text != "" {
			*list = append(*list, item)
		}
	}
	volumes, volumeErr := keptVolumes(r, ended)
	kept.Items = append(kept.Items, volumes...)
	c.Body = []ui.Component{orFailure(nil, listErr), orFailure(nil, policyErr), orFailure(nil, volumeErr)}
	if kept.Items != nil {
		c.Body = append(c.Body, kept)
	}
	if *s.StackStatus == "DELETE_FAILED" {
		c.Fields = failedResources(ui.Field{Name: "RetainResources", Label: "Resources to keep",
			Help: "These could not be deleted. Those that you choose stay outside the stack."}, all, "DELETE_FAILED")
	}
	return c.Page(), nil
}

func remove(r *page.Request) (page.Outcome, error) {
	return start(r, func(id *string) any {
		return &wire.DeleteStackInput{StackName: id, ClientRequestToken: Token(r),
			RetainResources: r.Values("RetainResources")}
	})
}
