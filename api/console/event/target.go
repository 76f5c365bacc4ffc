package event

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"

	"eucad/api/console/messaging"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/events/wire"
	"eucad/api/query"
)

func listTargets(r *page.Request) ([]wire.Target, error) {
	bus, rule := names(r)
	return r.All(&wire.ListTargetsByRuleInput{EventBusName: bus, Rule: rule},
		func(out *wire.ListTargetsByRuleOutput) []wire.Target { return out.Targets })
}

func deadLetterQueue(t *wire.Target) string { return query.Val(query.Val(t.DeadLetterConfig).Arn) }

func targets(r *page.Request) ui.Section {
	all, err := listTargets(r)
	if err != nil {
		return ui.Box("Targets", ui.Failed(err))
	}
	table := ui.Table{Label: "Targets", Columns: []string{"Target", "Input", "Dead-letter queue", ""},
		Empty: ui.Empty{Text: "No targets, so the rule sends its events nowhere."}}
	for _, t := range all {
		url := func(path string) string { return page.URL(root+path, "name", r.Value("name"), "target", *t.Id) }
		table.Add("", ui.Value{Text: query.Val(t.Arn), Mono: true, Note: query.Val(t.RoleArn)},
			ui.Text(cmp.Or(query.Val(t.Input), query.Val(t.InputPath),
				query.Val(query.Val(t.InputTransformer).InputTemplate), "The whole event")),
			ui.Mono(deadLetterQueue(&t)),
			ui.Buttons(r.Action("Edit target", url("/edit-target"), "events:PutTargets"),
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

func targetPage(r *page.Request, t wire.Target, title, submit string) *ui.Page {
	queues := suggestions(r, "sqs", messaging.Queues)
	return &ui.Page{Title: title, Parent: current(r),
		Intro: "Without a role, the target's own policy must allow events.amazonaws.com.",
		Form: &ui.Form{Submit: submit, Permission: "events:PutTargets", Fields: []ui.Field{
			{Name: "Arn", Label: "Target", Value: query.Val(t.Arn), Required: true, Causes: []string{"delivers only"},
				Options: slices.Concat(queues, suggestions(r, "sns", messaging.Topics)),
				Help:    "The ARN of a queue, a topic, a log group or an event bus."},
			{Name: "RoleArn", Label: "Role", Value: query.Val(t.RoleArn),
				Help: "The ARN of a role that may send to the target."},
			{Name: "InputPath", Label: "Input path", Value: query.Val(t.InputPath),
				Help: "The part of the event to send, such as $.detail."},
			{Name: "SqsParameters", Label: "Message group", Value: query.Val(query.Val(t.SqsParameters).MessageGroupId),
				Help: "Required for a FIFO queue."},
			{Name: "DeadLetter", Label: "Dead-letter queue", Value: deadLetterQueue(&t), Options: queues,
				Help: "The ARN of a queue for undeliverable events.", Causes: []string{"dead-letter"}},
		}}}
}

// putTarget saves t with the posted fields, and keeps its other members.
func putTarget(r *page.Request, t wire.Target) error {
	t.Arn, t.RoleArn, t.InputPath = r.Optional("Arn"), r.Optional("RoleArn"), r.Optional("InputPath")
	t.SqsParameters, t.DeadLetterConfig = nil, nil
	if group := r.Optional("SqsParameters"); group != nil {
		t.SqsParameters = &wire.SqsParameters{MessageGroupId: group}
	}
	if arn := r.Optional("DeadLetter"); arn != nil {
		t.DeadLetterConfig = &wire.DeadLetterConfig{Arn: arn}
	}
	bus, rule := names(r)
	return r.Exec(&wire.PutTargetsInput{EventBusName: bus, Rule: rule, Targets: []wire.Target{t}})
}

func targetForm(r *page.Request) (*ui.Page, error) {
	return targetPage(r, wire.Target{}, "Add target", "Add"), nil
}

func addTarget(r *page.Request) (page.Outcome, error) {
	id := sha256.Sum256([]byte(r.ClientToken())) // a form that is sent twice adds one target
	return page.Done(current(r).URL, "Added the target."),
		putTarget(r, wire.Target{Id: new(fmt.Sprintf("console-%x", id[:6]))})
}

// targetInURL returns the target that the parameter target names.
func targetInURL(r *page.Request) (wire.Target, error) {
	all, err := listTargets(r)
	for _, t := range all {
		if *t.Id == r.Value("target") {
			return t, nil
		}
	}
	return wire.Target{}, cmp.Or(err, page.ErrNotFound)
}

func editTargetForm(r *page.Request) (*ui.Page, error) {
	t, err := targetInURL(r)
	return targetPage(r, t, "Edit target", "Save"), err
}

func editTarget(r *page.Request) (page.Outcome, error) {
	t, err := targetInURL(r)
	if err != nil {
		return page.Outcome{}, err
	}
	return page.Done(current(r).URL, "Saved the target."), putTarget(r, t)
}

func removeTargetForm(r *page.Request) (*ui.Page, error) {
	t, err := targetInURL(r)
	return ui.Confirmation{Verb: "Remove", What: "the target", Parent: current(r), Permission: "events:RemoveTargets",
			Effect: query.Val(t.Arn) + " gets no more events from this rule, except for those that are on their way."}.Page(),
		err
}

func removeTarget(r *page.Request) (page.Outcome, error) {
	return page.Done(current(r).URL, "Removed the target."), removeTargetByID(r, r.Value("target"))
}

func removeTargetByID(r *page.Request, id string) error {
	bus, rule := names(r)
	return r.Exec(&wire.RemoveTargetsInput{EventBusName: bus, Rule: rule, Ids: []string{id}})
}
