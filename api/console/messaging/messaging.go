// Package messaging has the console's pages for SQS's queues, and for SNS's topics and subscriptions.
//
// All three are configured through named attributes, so a form's fields have the names of those.
package messaging

import (
	"cmp"
	"slices"
	"strings"

	"eucad/api/console/iam/entity"
	"eucad/api/console/kms"
	"eucad/api/console/owner"
	"eucad/api/console/page"
	"eucad/api/console/ui"
)

// Register adds the pages.
func Register(o page.Router) {
	queue := owner.Converted("AWS::SQS::Queue", queueURL)
	topic := owner.Converted("AWS::SNS::Topic", func(r *page.Request, _ string) string { return *topicARN(r) })
	received := &inbox{batches: map[inboxKey]batch{}}
	o.Page("/queues", listQueues)
	o.Page("/queues/detail", queue.Mark(showQueue))
	o.Form("/queues/create", createQueueForm, createQueue)
	o.Form("/queues/edit", queue.Mark(editQueueForm), editQueue)
	o.Form("/queues/send", sendForm, send)
	o.Form("/queues/receive", receiveForm, received.receive)
	o.Page("/queues/received", received.show)
	o.Form("/queues/delete-message", deleteMessageForm, received.deleteMessage)
	o.Form("/queues/purge", purgeForm, purge)
	o.Form("/queues/redrive", redriveForm, redrive)
	o.Action("/queues/cancel-redrive", cancelRedrive)
	o.Form("/queues/delete", queue.Mark(deleteQueueForm), deleteQueue)
	queueTags.Register(o)

	o.Page("/topics", listTopics)
	o.Page("/topics/detail", topic.Mark(showTopic))
	o.Form("/topics/create", createTopicForm, createTopic)
	o.Form("/topics/edit", topic.Mark(editTopicForm), editTopic)
	o.Form("/topics/publish", publishForm, publish)
	o.Form("/topics/subscribe", subscribeForm, subscribe)
	o.Form("/topics/subscription", subscriptionForm, editSubscription)
	o.Form("/topics/unsubscribe", unsubscribeForm, unsubscribe)
	o.Form("/topics/delete", topic.Mark(deleteTopicForm), deleteTopic)
	topicTags.Register(o)
}

// An object is a part of a JSON document, such as a policy.
type object = map[string]any

// nameIn returns the end of an ARN or of a queue's URL.
func nameIn(s string) string { return s[strings.LastIndexAny(s, ":/")+1:] }

func isFIFO(name string) bool { return strings.HasSuffix(name, ".fifo") }

func kind(name string) ui.Value {
	if isFIFO(name) {
		return ui.Text("FIFO")
	}
	return ui.Text("Standard")
}

// button leads to another page about the same resource.
func button(r *page.Request, label, path, permission string, query ...string) ui.Action {
	return r.Action(label, page.URL(path, append(query, "name", r.Value("name"))...), permission)
}

func form(title string, parent ui.Value, submit, permission string, fields ...ui.Field) *ui.Page {
	return &ui.Page{Title: title, Parent: parent, Form: &ui.Form{Submit: submit, Permission: permission, Fields: fields}}
}

var nameField = ui.Field{Name: "Name", Label: "Name", Required: true, Causes: []string{"name"},
	Help: "End it with .fifo to keep messages in order."}

// createNew sends an input that succeeds also if its queue or topic exists. probe is the error of a call that has asked
// for that resource.
func createNew(r *page.Request, what string, link ui.Value, probe error, in any) (page.Outcome, error) {
	switch {
	case probe == nil:
		return page.Outcome{}, page.Invalid(nameField.Name, "A %s with this name already exists.", what)
	case ui.Denied(probe):
		return page.Done(link.URL, "The %s exists now. You are not allowed to check whether it is new.", what), r.Exec(in)
	}
	return page.Done(link.URL, "Created the %s.", what), r.Exec(in)
}

// commonFields are the attributes of both queues and topics.
func commonFields(r *page.Request) []ui.Field {
	fields := []ui.Field{{Name: "KmsMasterKeyId", Label: "KMS key", Options: kms.Suggestions(r)},
		{Name: "Policy", Label: "Access policy", Type: ui.TextArea}}
	if isFIFO(r.Value("name")) {
		return append(fields, ui.Field{Name: "ContentBasedDeduplication", Label: "Deduplicate by content", Type: ui.Checkbox})
	}
	return fields
}

func messageFields(r *page.Request) []ui.Field {
	fields := []ui.Field{{Name: "Body", Label: "Message", Type: ui.TextArea, Required: true}}
	if isFIFO(r.Value("name")) {
		return append(fields, ui.Field{Name: "MessageGroupId", Label: "Group ID", Required: true},
			ui.Field{Name: "MessageDeduplicationId", Label: "Deduplication ID"})
	}
	return fields
}

// filled returns fields with the current values of their attributes.
func filled(fields []ui.Field, attributes map[string]string) []ui.Field {
	fields = slices.Clone(fields)
	for i, f := range fields {
		if fields[i].Value = cmp.Or(attributes[f.Name], f.Value); f.Type == ui.TextArea {
			fields[i].Value = entity.Indent(fields[i].Value)
		}
	}
	return fields
}

// eachChange calls set for each of a page's fields that the user has changed. Saving an unchanged policy could fail,
// because it may name a deleted user.
func eachChange(r *page.Request, build page.Builder, set func(name, value string) error) error {
	p, err := build(r)
	if err != nil {
		return err
	}
	for _, f := range p.Form.Fields {
		value := r.Value(f.Name)
		if f.Type == ui.Checkbox {
			value = cmp.Or(value, "false")
		}
		if !r.Edited(f.Name) {
			continue
		}
		if err := set(f.Name, value); err != nil {
			return page.InField(f.Name, err)
		}
	}
	return nil
}

// settings shows the attributes that a resource has.
func settings(arn string, fields []ui.Field, attributes map[string]string, d ui.Details) ui.Section {
	d.Add("Type", kind(arn))
	d.Add("ARN", ui.Mono(arn))
	var documents []ui.Component
	for _, f := range filled(fields, attributes) {
		switch {
		case f.Value == "":
		case f.Type == ui.TextArea:
			documents = append(documents, ui.Code{Label: f.Label, Text: f.Value})
		case f.Type == ui.Checkbox:
			d.Add(f.Label, ui.YesNo(f.Value == "true"))
		default:
			d.Add(f.Label, ui.Text(f.Value))
		}
	}
	return ui.Box("Settings", append([]ui.Component{d}, documents...)...)
}
