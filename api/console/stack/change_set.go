package stack

import (
	"cmp"
	"slices"
	"strings"

	"eucad/api/cloudformation/wire"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/query"
)

func changeSetLink(id string) ui.Value {
	return ui.Link(nameOf(id), page.URL(base+"/change-set", "name", id))
}

// changeSetStatus returns how far a change set has got: it is created, and then executed.
func changeSetStatus(creation, execution *string) ui.Value {
	if query.Val(creation) == "CREATE_COMPLETE" {
		return status(execution)
	}
	return status(creation)
}

func changeSetList(r *page.Request, s *wire.Stack) []ui.Component {
	all, err := r.All(&wire.ListChangeSetsInput{StackName: s.StackId},
		func(out *wire.ListChangeSetsOutput) []wire.ChangeSetSummary { return out.Summaries })
	t := ui.Table{Label: "Change sets", Columns: []string{"Name", "Status", "Created", "Description"},
		Empty: ui.Empty{Text: "No change sets. Update creates one, and shows what it would change."}}
	for _, c := range all {
		t.Add("", changeSetLink(*c.ChangeSetId), changeSetStatus(c.Status, c.ExecutionStatus),
			ui.Time(query.Val(c.CreationTime)), ui.Text(query.Val(cmp.Or(c.StatusReason, c.Description))))
	}
	return []ui.Component{orFailure(r.List(t), err)}
}

// A change is that of one resource, whose name includes those of the nested stacks around it.
type change struct {
	*wire.ResourceChange
	name string
}

// The kinds of change, the most harmful first.
const (
	replace    = "Replace"
	mayReplace = "May replace"
	removal    = "Remove"
	modify     = "Modify"
	add        = "Add"
)

var kinds = []string{replace, mayReplace, removal, modify, add}

func (c change) kind() string {
	switch query.Val(c.Replacement) {
	case "True":
		return replace
	case "Conditional":
		return mayReplace
	}
	if action := query.Val(c.Action); action != "Dynamic" {
		return action
	}
	return modify
}

func (c change) retained() bool { return strings.HasSuffix(query.Val(c.PolicyAction), "Retain") }

// fate says what becomes of the existing resource, or "" if it stays in the stack.
func (c change) fate() string {
	switch {
	case c.kind() == modify, c.kind() == add:
		return ""
	case c.retained():
		return "kept outside the stack"
	case strings.HasSuffix(query.Val(c.PolicyAction), "Snapshot"):
		return "deleted after a snapshot"
	}
	return "deleted with its data"
}

// describeChangeSet returns a change set, and its changes with those of its nested change sets.
func describeChangeSet(r *page.Request, id, path string) (set *wire.DescribeChangeSetOutput, all []change, _ error) {
	own, err := r.All(&wire.DescribeChangeSetInput{ChangeSetName: &id, IncludePropertyValues: new(true)},
		func(out *wire.DescribeChangeSetOutput) []wire.Change {
			set = out
			return out.Changes
		})
	for _, item := range own {
		c := change{item.ResourceChange, path + query.Val(item.ResourceChange.LogicalResourceId)}
		if all = append(all, c); c.ChangeSetId != nil {
			_, nested, err := describeChangeSet(r, *c.ChangeSetId, c.name+" › ")
			if err != nil { // a preview without them could hide a replacement
				return nil, nil, err
			}
			all = append(all, nested...)
		}
	}
	rank := func(c change) int { return slices.Index(kinds, c.kind()) }
	slices.SortStableFunc(all, func(a, b change) int { return rank(a) - rank(b) })
	return set, all, err
}

// losses warns of the resources that are replaced or removed. It returns nil if there are none.
func losses(changes []change) ui.Component {
	verbs := map[string]string{replace: "is replaced", mayReplace: "may be replaced", removal: "is removed"}
	n := ui.Notice{Tone: ui.Bad, Title: "This replaces or removes resources:"}
	for _, c := range changes {
		if verb := verbs[c.kind()]; verb != "" {
			n.Items = append(n.Items, ui.Textf("%s (%s) %s. The existing one is then %s.",
				c.name, query.Val(c.ResourceType), verb, c.fate()))
		}
	}
	if n.Items == nil {
		return nil
	}
	return n
}

func totals(changes []change, groups rollouts) ui.Tiles {
	count := map[string]int64{}
	for _, c := range changes {
		count[c.kind()]++
	}
	var d ui.Details
	for _, kind := range slices.Backward(kinds) {
		if kind != mayReplace || count[kind] > 0 {
			d.Add(kind, ui.Number(count[kind]))
		}
	}
	if count, found := groups.replaced(); found {
		d.Add("Instances replaced", count)
	}
	return ui.Tiles(d)
}

// maxLeaves limits what the preview lists of one resource.
const maxLeaves = 100

// properties lists what changes in a resource, and returns the diffs of its texts.
func (c change) properties() (list ui.Value, diffs []ui.Component) {
	seen := map[string]bool{} // the API has one detail for each cause of a change
	for _, d := range c.Details {
		target := query.Val(d.Target)
		path := cmp.Or(query.Val(target.Path), query.Val(target.Name), query.Val(target.Attribute))
		if seen[path] {
			continue
		}
		seen[path] = true
		for _, l := range leaves(cmp.Or(query.Val(target.Name), query.Val(target.Attribute)),
			target.BeforeValue, target.AfterValue) {
			item := ui.Value{Text: l.path, Note: l.summary}
			if query.Val(target.RequiresRecreation) == "Always" {
				item.Text += " (forces replacement)"
			}
			if list.Items = append(list.Items, item); l.lines != "" {
				diffs = append(diffs, ui.Code{Label: c.name + ": " + l.path, Text: l.lines})
			}
		}
	}
	if n := len(list.Items) - maxLeaves; n > 0 {
		list.Items = append(list.Items[:maxLeaves], ui.Textf("and %d more", n))
	}
	return list, diffs
}

func changeSetDetail(r *page.Request) (*ui.Page, error) {
	set, changes, err := describeChangeSet(r, r.Value("name"), "")
	if err != nil {
		return nil, err
	}
	p := &ui.Page{Title: "Change set " + query.Val(set.ChangeSetName), Parent: Link(*set.StackId), Live: true,
		Status: changeSetStatus(set.Status, set.ExecutionStatus), Intro: query.Val(set.Description)}
	if query.Val(set.ExecutionStatus) == "AVAILABLE" {
		p.Actions = append(p.Actions, button(r, "Execute", "/execute", *set.ChangeSetId, "ExecuteChangeSet").As(ui.Primary))
	}
	if set.ParentChangeSetId == nil {
		p.Actions = append(p.Actions,
			button(r, "Delete", "/delete-change-set", *set.ChangeSetId, "DeleteChangeSet").As(ui.Danger))
	}
	if query.Val(set.Status) == "FAILED" {
		p.Body = []ui.Component{ui.Notice{Tone: ui.Bad, Title: "It cannot be executed", Text: query.Val(set.StatusReason)}}
		return p, nil
	}
	tones := map[string]ui.Tone{replace: ui.Bad, mayReplace: ui.Warning, removal: ui.Bad, modify: ui.Busy, add: ui.Good}
	t := ui.Table{Label: "Changes", Columns: []string{"Change", "Logical ID", "Resource", "Properties"},
		Empty: ui.Empty{Text: "No resource changes."}}
	var diffs []ui.Component
	for _, c := range changes {
		properties, texts := c.properties()
		diffs = append(diffs, texts...)
		t.Add("", ui.Badge(c.kind(), tones[c.kind()]), ui.Value{Text: c.name, Note: query.Val(c.ResourceType)},
			physical(r, c.ResourceType, c.PhysicalResourceId), properties)
	}
	groups := findRollouts(r, changes)
	p.Body = []ui.Component{losses(changes), groups.reversions(), groups.notice(), totals(changes, groups),
		ui.Box(t.Label, t)}
	if diffs != nil {
		p.Body = append(p.Body, ui.Box("Changed lines", diffs...))
	}
	p.Body = append(p.Body, parameterList(set.Parameters))
	return p, nil
}

func executeForm(r *page.Request) (*ui.Page, error) {
	set, changes, err := describeChangeSet(r, r.Value("name"), "")
	if err != nil {
		return nil, err
	}
	warning, groups := losses(changes), findRollouts(r, changes)
	c := ui.Confirmation{Verb: "Execute", What: "the change set", Parent: changeSetLink(*set.ChangeSetId),
		Permission: prefix + "ExecuteChangeSet",
		Effect:     "This changes the stack " + query.Val(set.StackName) + ", and deletes its other change sets.",
		Body:       []ui.Component{warning, groups.reversions(), groups.notice(), totals(changes, groups)}}
	if set.OnStackFailure == nil { // the API refuses both together
		c.Fields = []ui.Field{keepOnFailure}
	}
	p := c.Page()
	p.Form.Danger = warning != nil || groups.reversions() != nil || slices.ContainsFunc(groups, rollout.terminates)
	return p, nil
}

func execute(r *page.Request) (page.Outcome, error) {
	return onChangeSet(r, "/detail", r.Bind(
		&wire.ExecuteChangeSetInput{ChangeSetName: r.Optional("name"), ClientRequestToken: Token(r)}, "DisableRollback"))
}

// onChangeSet calls an action on the change set that the URL names, and leads to a page of its stack.
func onChangeSet(r *page.Request, path string, in any) (page.Outcome, error) {
	set, err := r.Call[wire.DescribeChangeSetOutput](&wire.DescribeChangeSetInput{ChangeSetName: r.Optional("name")})
	if err != nil {
		return page.Outcome{}, err
	}
	return page.Outcome{URL: page.URL(base+path, "name", *set.StackId)}, r.Exec(in)
}

func deleteChangeSetForm(r *page.Request) (*ui.Page, error) {
	link := changeSetLink(r.Value("name"))
	return ui.Confirmation{Verb: "Delete", What: "the change set " + link.Text, Parent: link,
		Permission: prefix + "DeleteChangeSet", Effect: "The stack and its resources stay as they are."}.Page(), nil
}

func deleteChangeSet(r *page.Request) (page.Outcome, error) {
	next, err := onChangeSet(r, "/change-sets", &wire.DeleteChangeSetInput{ChangeSetName: r.Optional("name")})
	return page.Done(next.URL, "Deleted the change set %s.", nameOf(r.Value("name"))), err
}
