package stack

import (
	"cmp"
	"regexp"

	"eucad/api/cloudformation/wire"
	"eucad/api/console/page"
	"eucad/api/console/ui"
)

var keepOnFailure = ui.Field{Name: "DisableRollback", Label: "Do not roll back after a failure", Type: ui.Checkbox,
	Help: "The resources then stay as they are. You can update the stack again, or roll it back later."}

var validName = regexp.MustCompile(`^[a-zA-Z][-a-zA-Z0-9]{0,127}$`)

// CheckName refuses a field's name for a stack or a change set in plain words. The API quotes a regular expression.
func CheckName(field, name string) error {
	if !validName.MatchString(name) {
		return page.Invalid(field, "Use up to 128 letters, digits and hyphens, and start with a letter.")
	}
	return nil
}

func createPage(d *draft) *ui.Page {
	return d.page("Create stack", ui.Form{Submit: "Create", Permission: prefix + "CreateStack"},
		ui.Field{Name: "StackName", Label: "Name", Required: true, Causes: []string{"AlreadyExists"}}, keepOnFailure)
}

func createForm(r *page.Request) (*ui.Page, error) { return createPage(newDraft(r, nil)), nil }

func create(r *page.Request) (page.Outcome, error) {
	d := newDraft(r, nil)
	if d.refusal != nil || !d.answered() {
		return page.Outcome{Page: createPage(d)}, d.refusal
	}
	in, err := d.input()
	if err = cmp.Or(CheckName("StackName", r.Value("StackName")), err); err != nil {
		return page.Outcome{}, err
	}
	out, err := r.Call[wire.CreateStackOutput](r.Bind(&wire.CreateStackInput{ClientRequestToken: Token(r),
		TemplateBody: in.TemplateBody, TemplateURL: in.TemplateURL, Parameters: in.Parameters, Tags: in.Tags,
		Capabilities: in.Capabilities, RoleARN: in.RoleARN}, "StackName", "DisableRollback"))
	if err != nil {
		return page.Outcome{}, d.explain(err)
	}
	return page.Outcome{URL: Link(*out.StackId).URL}, nil // a message would outlast the status that it reports
}

const suggestedName = "suggested-name"

func updatePage(d *draft) *ui.Page {
	// The suggested name is hidden, because a default that changes with the time would count as another user's edit.
	suggested := d.r.Now().UTC().Format("console-20060102-150405")
	p := d.page("Update "+*d.stack.StackName,
		ui.Form{Submit: "Preview changes", Permission: prefix + "CreateChangeSet", Edit: true},
		ui.Field{Name: "ChangeSetName", Label: "Name of the change set", Causes: []string{"AlreadyExists"},
			Placeholder: suggested},
		ui.Field{Name: suggestedName, Type: ui.Hidden, Value: suggested})
	p.Intro = "This creates a change set. Nothing changes until you execute it."
	return p
}

func updateForm(r *page.Request) (*ui.Page, error) {
	s, err := FromURL(r)
	if err != nil {
		return nil, err
	}
	return updatePage(newDraft(r, s)), nil
}

func createChangeSet(r *page.Request) (page.Outcome, error) {
	s, err := FromURL(r)
	if err != nil {
		return page.Outcome{}, err
	}
	d := newDraft(r, s)
	if d.refusal != nil || !d.answered() {
		p := updatePage(d)
		p.Body = append(p.Body, ui.Notice{Tone: ui.Warning,
			Text: "This template has other parameters or capabilities. Check them, and submit the form again."})
		return page.Outcome{Page: p}, d.refusal
	}
	name := cmp.Or(r.Value("ChangeSetName"), r.Value(suggestedName))
	in, err := d.input()
	if err = cmp.Or(CheckName("ChangeSetName", name), err); err != nil {
		return page.Outcome{}, err
	}
	in.StackName, in.ChangeSetName, in.ClientToken, in.IncludeNestedStacks = s.StackId, &name, Token(r), new(true)
	out, err := r.Call[wire.CreateChangeSetOutput](in)
	if err != nil {
		return page.Outcome{}, d.explain(err)
	}
	return page.Outcome{URL: changeSetLink(*out.Id).URL}, nil
}
