package lifecycle

import (
	"regexp"
	"time"

	"eucad/api/console/iam/entity"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/dlm/wire"
	"eucad/api/protocol"
	"eucad/api/query"
)

func commonFields(description string, role ui.Field) []ui.Field {
	return []ui.Field{
		{Name: "Description", Label: "Description", Value: description, Required: true,
			Help: "Letters, digits, spaces, _ and -."},
		role,
	}
}

var descriptionPattern = regexp.MustCompile(`^[0-9A-Za-z _-]+$`)

// checkDescription refuses in plain words what the API would refuse by quoting a regular expression.
func checkDescription(r *page.Request) error {
	if !descriptionPattern.MatchString(r.Value("Description")) {
		return page.Invalid("Description", "Use only letters, digits, spaces, _ and -.")
	}
	return nil
}

func createForm(r *page.Request) (*ui.Page, error) {
	role := forSnapshots.field(r, "")
	return &ui.Page{Title: "Create lifecycle policy", Parent: parent, Form: &ui.Form{Submit: "Create",
		Permission: "dlm:CreateLifecyclePolicy", Fields: append(commonFields("", role), []ui.Field{
			{Name: "ResourceTypes", Label: "Take snapshots of", Heading: "Targets", Type: ui.Radios, Value: "VOLUME",
				Options: []ui.Option{{Value: "VOLUME", Label: "Tagged volumes"},
					{Value: "INSTANCE", Label: "All volumes of tagged instances"}}},
			{Name: "Key", Label: "Tag key", Required: true},
			{Name: "Value", Label: "Tag value"},
			{Name: "Interval", Label: "Hours between snapshots", Heading: "Schedule", Type: ui.Select, Value: "24",
				Options: ui.Options("1", "2", "3", "4", "6", "8", "12", "24")},
			{Name: "Times", Label: "Start time (UTC)", Placeholder: "03:00", Help: "Leave it empty to start now."},
			{Name: "Count", Label: "Snapshots to keep", Value: "7", Required: true, Causes: []string{"RetainRule"}},
		}...)}}, nil
}

func create(r *page.Request) (page.Outcome, error) {
	if err := checkDescription(r); err != nil {
		return page.Outcome{}, err
	}
	schedule := wire.Schedule{CopyTags: new(true), CreateRule: &wire.CreateRule{Interval: r.Int("Interval")},
		RetainRule: &wire.RetainRule{Count: r.Int("Count")}}
	if text := r.Value("Times"); text != "" {
		start, err := time.Parse("15:04", text)
		if err != nil {
			return page.Outcome{}, page.Invalid("Times", "Enter hours and minutes, such as 03:00.")
		}
		schedule.CreateRule.Times = []string{start.Format("15:04")}
	}
	in := &wire.CreateLifecyclePolicyInput{Description: new(r.Value("Description")),
		ExecutionRoleArn: new(r.Value("ExecutionRoleArn")), State: new("ENABLED"),
		PolicyDetails: &wire.PolicyDetails{ResourceTypes: []string{r.Value("ResourceTypes")},
			TargetTags: []wire.Tag{{Key: new(r.Value("Key")), Value: new(r.Value("Value"))}},
			Schedules:  []wire.Schedule{schedule}}}
	if err := forSnapshots.prepare(r); err != nil {
		return page.Outcome{}, err
	}
	out, err := r.Call[wire.CreateLifecyclePolicyOutput](in)
	return page.Done(link(query.Val(out.PolicyId)).URL, "Created the policy."), err
}

func editForm(r *page.Request) (*ui.Page, error) {
	p, err := describe(r)
	if err != nil {
		return nil, err
	}
	if *p.State == "ERROR" {
		*p.State = "ENABLED"
	}
	role := defaultRoleFor(*p.PolicyDetails.PolicyType).field(r, *p.ExecutionRoleArn)
	return &ui.Page{Title: "Edit lifecycle policy", Parent: link(*p.PolicyId), Form: &ui.Form{Submit: "Save",
		Permission: "dlm:UpdateLifecyclePolicy", Fields: append(commonFields(*p.Description, role),
			ui.Field{Name: "State", Label: "State", Type: ui.Radios, Value: *p.State,
				Options: []ui.Option{{Value: "ENABLED", Label: "Enabled"}, {Value: "DISABLED", Label: "Disabled"}}},
			ui.Field{Name: "PolicyDetails", Label: "Targets and schedules", Type: ui.TextArea, Required: true,
				Value: entity.Indent(string(protocol.EncodeJSON(p.PolicyDetails))),
				Help:  "A lower Count deletes the oldest snapshots at once."})}}, nil
}

func edit(r *page.Request) (page.Outcome, error) {
	if err := checkDescription(r); err != nil {
		return page.Outcome{}, err
	}
	in := &wire.UpdateLifecyclePolicyInput{PolicyId: new(r.Value("id")), Description: new(r.Value("Description")),
		ExecutionRoleArn: new(r.Value("ExecutionRoleArn")), State: new(r.Value("State")),
		PolicyDetails: &wire.PolicyDetails{}}
	if err := protocol.DecodeJSON([]byte(r.Text("PolicyDetails")), in.PolicyDetails); err != nil {
		return page.Outcome{}, page.Invalid("PolicyDetails", "This is not valid JSON for a policy: %v", err)
	}
	if err := defaultRoleFor(query.Val(in.PolicyDetails.PolicyType)).prepare(r); err != nil {
		return page.Outcome{}, err
	}
	return page.Done(link(*in.PolicyId).URL, "Saved the policy."), r.Exec(in)
}

func deleteForm(r *page.Request) (*ui.Page, error) {
	p, err := describe(r)
	if err != nil {
		return nil, err
	}
	return ui.Confirmation{Verb: "Delete", What: "the policy " + *p.Description, Parent: link(*p.PolicyId),
		Permission: "dlm:DeleteLifecyclePolicy", Effect: "Its snapshots and images stay until you delete them."}.Page(), nil
}

func remove(r *page.Request) (page.Outcome, error) {
	return r.Each(root, "Deleted", func(id string) error {
		return r.Exec(&wire.DeleteLifecyclePolicyInput{PolicyId: &id})
	})
}
