package event

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"

	"eucad/api/console/messaging"
	"eucad/api/console/page"
	"eucad/api/console/ui"
)

type target struct {
	ID, Arn, RoleArn, Input, InputPath string

	InputTransformer struct{ InputTemplate string }
	DeadLetterConfig struct{ Arn string }
	SqsParameters    struct{ MessageGroupID string }
}

func listTargets(r *page.Request) ([]target, error) {
	var out struct{ Targets []target }
	err := r.JSON("events:ListTargetsByRule", ruleInput(r, "Rule"), &out)
	return out.Targets, err
}

func targets(r *page.Request) ui.Section {
	all, err := listTargets(r)
	if err != nil {
		return ui.Box("Targets", ui.Failed(err))
	}
	table := ui.Table{Label: "Targets", Columns: []string{"Target", "Input", "Dead-letter queue", ""},
		Empty: ui.Empty{Text: "No targets, so the rule sends its events nowhere."}}
	for _, t := range all {
		url := func(path string) string { return page.URL(root+path, "name", r.Value("name"), "target", t.ID) }
		table.Add("", ui.Value{Text: t.Arn, Mono: true, Note: t.RoleArn},
			ui.Text(cmp.Or(t.Input, t.InputPath, t.InputTransformer.InputTemplate, "The whole event")),
			ui.Mono(t.DeadLetterConfig.Arn), ui.Buttons(r.Action("Edit target", url("/edit-target"), "events:PutTargets"),
				r.Action("Remove target", url("/remove-target"), "events:RemoveTargets").As(ui.Danger)))
	}
	return ui.Section{Title: "Targets", Body: []ui.Component{table},
		Actions: []ui.Action{button(r, "Add target", "/add-target", "events:PutTargets")}}
}

// suggestions returns the ARNs of the account's queues or topics, as far as the user may list them.
func suggestions(r *page.Request, service string, list func(*page.Request) ([]ui.Value, error)) (all []ui.Option) {
	links, _ := list(r)
	for _, l := range links {
		all = append(all, ui.Option{Label: l.Text,
			Value: "arn:aws:" + service + ":" + r.Site.Region + ":" + r.Session.Viewer.Account + ":" + l.Text})
	}
	return all
}

func (t target) form(r *page.Request, title, submit string) *ui.Page {
	queues := suggestions(r, "sqs", messaging.Queues)
	return &ui.Page{Title: title, Parent: current(r),
		Intro: "Without a role, the target's own policy must allow events.amazonaws.com.",
		Form: &ui.Form{Submit: submit, Permission: "events:PutTargets", Fields: []ui.Field{
			{Name: "Arn", Label: "Target", Value: t.Arn, Required: true, Causes: []string{"delivers only"},
				Options: slices.Concat(queues, suggestions(r, "sns", messaging.Topics)),
				Help:    "The ARN of a queue, a topic, a log group or an event bus."},
			{Name: "RoleArn", Label: "Role", Value: t.RoleArn, Help: "The ARN of a role that may send to the target."},
			{Name: "InputPath", Label: "Input path", Value: t.InputPath,
				Help: "The part of the event to send, such as $.detail."},
			{Name: "SqsParameters", Label: "Message group", Value: t.SqsParameters.MessageGroupID,
				Help: "Required for a FIFO queue."},
			{Name: "DeadLetter", Label: "Dead-letter queue", Value: t.DeadLetterConfig.Arn, Options: queues,
				Help: "The ARN of a queue for undeliverable events.", Causes: []string{"dead-letter"}},
		}}}
}

// putTarget saves t with the posted fields, and keeps its other members.
func putTarget(r *page.Request, t input) error {
	for _, name := range []string{"Arn", "RoleArn", "InputPath", "SqsParameters", "DeadLetterConfig"} {
		delete(t, name)
	}
	filled(r, t, "Arn", "RoleArn", "InputPath")
	if group := r.Value("SqsParameters"); group != "" {
		t["SqsParameters"] = input{"MessageGroupId": group}
	}
	if arn := r.Value("DeadLetter"); arn != "" {
		t["DeadLetterConfig"] = input{"Arn": arn}
	}
	in := ruleInput(r, "Rule")
	in["Targets"] = []input{t}
	return r.JSON("events:PutTargets", in, nil)
}

func targetForm(r *page.Request) (*ui.Page, error) { return target{}.form(r, "Add target", "Add"), nil }

func addTarget(r *page.Request) (page.Outcome, error) {
	id := sha256.Sum256([]byte(r.ClientToken())) // a form that is sent twice adds one target
	return page.Done(current(r).URL, "Added the target."), putTarget(r, input{"Id": fmt.Sprintf("console-%x", id[:6])})
}

// targetInURL returns the target that the parameter target names.
func targetInURL(r *page.Request) (target, error) {
	all, err := listTargets(r)
	for _, t := range all {
		if t.ID == r.Value("target") {
			return t, nil
		}
	}
	return target{}, cmp.Or(err, page.ErrNotFound)
}

func editTargetForm(r *page.Request) (*ui.Page, error) {
	t, err := targetInURL(r)
	return t.form(r, "Edit target", "Save"), err
}

func editTarget(r *page.Request) (page.Outcome, error) {
	var out struct{ Targets []input } // with all members, because PutTargets replaces them
	err := r.JSON("events:ListTargetsByRule", ruleInput(r, "Rule"), &out)
	for _, t := range out.Targets {
		if t["Id"] == r.Value("target") {
			return page.Done(current(r).URL, "Saved the target."), putTarget(r, t)
		}
	}
	return page.Outcome{}, cmp.Or(err, page.ErrNotFound)
}

func removeTargetForm(r *page.Request) (*ui.Page, error) {
	t, err := targetInURL(r)
	return &ui.Page{Title: "Remove the target?", Parent: current(r),
		Intro: t.Arn + " gets no more events from this rule, except for those that are on their way.",
		Form:  &ui.Form{Submit: "Remove", Danger: true, Permission: "events:RemoveTargets"}}, err
}

func removeTarget(r *page.Request) (page.Outcome, error) {
	return page.Done(current(r).URL, "Removed the target."), removeTargetByID(r, r.Value("target"))
}

func removeTargetByID(r *page.Request, id string) error {
	in := ruleInput(r, "Rule")
	in["Ids"] = []string{id}
	return r.JSON("events:RemoveTargets", in, nil)
}
