package command

import (
	"cmp"

	"eucad/api/console/owner"
	"eucad/api/console/page"
	"eucad/api/console/textfield"
	"eucad/api/console/ui"
	"eucad/api/query"
	"eucad/api/ssm/wire"
)

func registerAssociations(o page.Router) {
	owned := owner.Of("AWS::SSM::Association")
	o.Page(associations.URL, listAssociations)
	o.Page(associations.URL+"/detail", owned.Mark(showAssociation))
	o.Form(associations.URL+"/create", createAssociationForm, createAssociation)
	o.Form(associations.URL+"/edit", owned.Mark(editAssociationForm), editAssociation)
	o.Action(associations.URL+"/apply", applyAssociation)
	o.Form(associations.URL+"/delete", owned.Mark(deleteAssociationsForm), deleteAssociations)
}

func associationURL(verb, id string) string { return page.URL(associations.URL+"/"+verb, "id", id) }

func listAssociations(r *page.Request) (*ui.Page, error) {
	out, err := r.Call[wire.ListAssociationsOutput](
		&wire.ListAssociationsInput{NextToken: pageToken(r)})
	if err != nil {
		return nil, err
	}
	t := ui.Table{Label: "All associations", Columns: []string{"Association", "Status", "Document", "Targets", "Schedule"},
		Empty: ui.Empty{Text: "No associations yet. One runs a command on a schedule, and on each new instance."}}
	for _, a := range out.Associations {
		t.Add("", ui.Link(*cmp.Or(a.AssociationName, a.AssociationId), associationURL("detail", *a.AssociationId)),
			status(a.Overview.Status), ui.Text(*a.Name), ui.Mono(formatTargets(a.Targets)),
			ui.Mono(query.Val(a.ScheduleExpression)))
	}
	create := r.Action("Create association", associations.URL+"/create", "ssm:CreateAssociation").As(ui.Primary)
	return listPage(associations, []ui.Action{create}, paged(r, t, out.NextToken)), nil
}

func describeAssociation(r *page.Request) (*wire.AssociationDescription, error) {
	out, err := r.Call[wire.DescribeAssociationOutput](
		&wire.DescribeAssociationInput{AssociationId: new(r.Value("id"))})
	return out.AssociationDescription, err
}

func showAssociation(r *page.Request) (*ui.Page, error) {
	a, err := describeAssociation(r)
	if err != nil {
		return nil, err
	}
	out, err := r.Call[wire.DescribeAssociationExecutionsOutput](
		&wire.DescribeAssociationExecutionsInput{AssociationId: a.AssociationId, NextToken: pageToken(r)})
	if err != nil {
		return nil, err
	}
	t := ui.Table{Label: "Runs", Columns: []string{"Command", "Status", "Started"},
		Empty: ui.Empty{Text: "It has not run on any instance lately."}}
	for _, e := range out.AssociationExecutions {
		t.Add("", commandLink(*e.ExecutionId), status(e.DetailedStatus), ui.Time(*e.CreatedTime))
	}
	var d ui.Details
	d.Add("Document", documentLink(*a.Name))
	d.Add("Targets", ui.Mono(formatTargets(a.Targets)))
	d.Add("Schedule", ui.Mono(query.Val(a.ScheduleExpression)))
	d.Add("Status", ui.Text(*a.Overview.DetailedStatus))
	id := *a.AssociationId
	return &ui.Page{Title: *cmp.Or(a.AssociationName, &id), Parent: associations, Status: status(a.Overview.Status),
		Live: true, Body: []ui.Component{ui.Box("Details", d), paged(r, t, out.NextToken), parameterBox(a.Parameters)},
		Actions: []ui.Action{r.Action("Edit", associationURL("edit", id), "ssm:UpdateAssociation").As(ui.Primary),
			r.Action("Run now", associationURL("apply", id), "ssm:StartAssociationsOnce").Immediate(),
			r.Action("Delete", associationURL("delete", id), "ssm:DeleteAssociation").As(ui.Danger)}}, nil
}

func associationForm(r *page.Request, title, permission string, a *wire.AssociationDescription) *ui.Page {
	fields := append(orderFields(r, order{query.Val(a.Name), a.Parameters, a.Targets}),
		ui.Field{Name: "AssociationName", Label: "Name", Value: query.Val(a.AssociationName)},
		ui.Field{Name: "ScheduleExpression", Label: "Schedule", Value: query.Val(a.ScheduleExpression),
			Placeholder: "rate(1 day)", Causes: []string{"InvalidSchedule"}})
	return &ui.Page{Title: title, Parent: associations, Intro: "Saving runs the command on the targets.",
		Form: &ui.Form{Submit: "Save", Permission: permission, Dynamic: true, Fields: fields}}
}

func createAssociationForm(r *page.Request) (*ui.Page, error) {
	p := associationForm(r, "Create association", "ssm:CreateAssociation", new(wire.AssociationDescription))
	p.Intro, p.Form.Submit = "The command runs on the targets at once.", "Create"
	return p, nil
}

func createAssociation(r *page.Request) (page.Outcome, error) {
	o, err := readOrder(r)
	if err = cmp.Or(err, textfield.CheckName(r, "AssociationName", nameCharacters)); err != nil {
		return page.Outcome{}, err
	}
	out, err := r.Call[wire.CreateAssociationOutput](&wire.CreateAssociationInput{
		Name: &o.document, Parameters: o.parameters, AssociationName: r.Optional("AssociationName"),
		Targets: o.targets, ScheduleExpression: r.Optional("ScheduleExpression")})
	if err != nil {
		return page.Outcome{}, err
	}
	return page.Done(associationURL("detail", *out.AssociationDescription.AssociationId), "Created the association."), nil
}

func editAssociationForm(r *page.Request) (*ui.Page, error) {
	a, err := describeAssociation(r)
	if err != nil {
		return nil, err
	}
	return associationForm(r, "Edit association", "ssm:UpdateAssociation", a), nil
}

// editAssociation sends the settings that the form lacks too, because the API resets them.
func editAssociation(r *page.Request) (page.Outcome, error) {
	a, err := describeAssociation(r)
	o, orderErr := readOrder(r)
	if err = cmp.Or(err, orderErr, textfield.CheckName(r, "AssociationName", nameCharacters)); err != nil {
		return page.Outcome{}, err
	}
	if textfield.Unchanged(r, "Targets", formatTargets(a.Targets)) { // a tag can hold the form's separators
		o.targets = a.Targets
	}
	if o.document != *a.Name {
		a.DocumentVersion = nil
	}
	err = r.Exec(&wire.UpdateAssociationInput{
		Name: &o.document, Parameters: o.parameters, AssociationName: r.Optional("AssociationName"),
		Targets: o.targets, ScheduleExpression: r.Optional("ScheduleExpression"),
		AssociationId: a.AssociationId, DocumentVersion: a.DocumentVersion, OutputLocation: a.OutputLocation,
		MaxConcurrency: a.MaxConcurrency, MaxErrors: a.MaxErrors, ApplyOnlyAtCronInterval: a.ApplyOnlyAtCronInterval,
		ScheduleOffset: a.ScheduleOffset, ComplianceSeverity: a.ComplianceSeverity, SyncCompliance: a.SyncCompliance})
	return page.Done(associationURL("detail", *a.AssociationId), "Saved the association."), err
}

func applyAssociation(r *page.Request) (page.Outcome, error) {
	id := r.Value("id")
	return page.Done(associationURL("detail", id), "Started a run."),
		r.Exec(&wire.StartAssociationsOnceInput{AssociationIds: []string{id}})
}

func deleteAssociationsForm(r *page.Request) (*ui.Page, error) {
	return confirmSelected(r, ui.Confirmation{Verb: "Delete", What: "associations", Parent: associations,
		Permission: "ssm:DeleteAssociation",
		Lead:       "These associations will not run again. What they have changed on instances stays."})
}

func deleteAssociations(r *page.Request) (page.Outcome, error) {
	return r.Each(associations.URL, "Deleted", func(id string) error {
		return r.Exec(&wire.DeleteAssociationInput{AssociationId: &id})
	})
}
