package messaging

import (
	"encoding/base64"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/api/sqs/wire"
)

func sendForm(r *page.Request) (*ui.Page, error) {
	return form("Send message", thisQueue(r), "Send", "sqs:SendMessage", messageFields(r)...), nil
}

func send(r *page.Request) (page.Outcome, error) {
	err := r.Exec(r.Bind(&wire.SendMessageInput{QueueUrl: queueName(r), MessageBody: new(r.Text("Body"))},
		"MessageGroupId", "MessageDeduplicationId"))
	return page.Done(thisQueue(r).URL, "Sent the message."), err
}

func receiveForm(r *page.Request) (*ui.Page, error) {
	p := form("Receive messages", thisQueue(r), "Receive", "sqs:ReceiveMessage")
	p.Intro = "Up to ten messages are shown, and hidden from other receivers for 30 seconds. " +
		"This counts towards moving them to a dead-letter queue."
	return p, nil
}

func receivedLink(r *page.Request) ui.Value {
	return ui.Link("Received messages", page.URL("/queues/received", "name", r.Value("name")))
}

func (x *inbox) receive(r *page.Request) (page.Outcome, error) {
	out, err := r.Call[wire.ReceiveMessageOutput](&wire.ReceiveMessageInput{QueueUrl: queueName(r),
		MaxNumberOfMessages: new(int64(10)), VisibilityTimeout: new(int64(30)), WaitTimeSeconds: new(int64(0)),
		AttributeNames: []string{"All"}, MessageAttributeNames: []string{"All"}})
	if len(out.Messages) == 0 {
		return page.Done(thisQueue(r).URL, "No message is available."), err
	}
	x.put(keyOf(r), out.Messages, r.Now())
	return page.Outcome{URL: receivedLink(r).URL}, nil
}

func (x *inbox) show(r *page.Request) (*ui.Page, error) {
	p := &ui.Page{Title: "Received messages", Parent: thisQueue(r),
		Actions: []ui.Action{button(r, "Receive messages", "/queues/receive", "sqs:ReceiveMessage")}}
	messages := x.get(keyOf(r), r.Now())
	if len(messages) == 0 {
		p.Body = []ui.Component{ui.Empty{Text: "You have deleted the messages that you received, or they are too old to " +
			"show. The queue keeps those that you have not deleted."}}
		return p, nil
	}
	p.Intro = "Unless you delete them, other receivers can get these messages 30 seconds after you did."
	for _, m := range messages {
		var d ui.Details
		sent, _ := strconv.ParseInt(m.Attributes["SentTimestamp"], 10, 64)
		d.Add("Sent", ui.Time(time.UnixMilli(sent)))
		d.Add("Receives", ui.Text(m.Attributes["ApproximateReceiveCount"]))
		d.Add("Group ID", ui.Text(m.Attributes["MessageGroupId"]))
		for _, name := range slices.Sorted(maps.Keys(m.MessageAttributes)) {
			a := m.MessageAttributes[name]
			d.Add(name, ui.Mono(query.Val(a.StringValue)+base64.StdEncoding.EncodeToString(a.BinaryValue)))
		}
		remove := button(r, "Delete message", "/queues/delete-message", "sqs:DeleteMessage", "receipt", *m.ReceiptHandle)
		p.Body = append(p.Body, ui.Section{Title: *m.MessageId, Actions: []ui.Action{remove.As(ui.Danger)},
			Body: []ui.Component{d, ui.Code{Label: "Body", Text: *m.Body}}})
	}
	return p, nil
}

func deleteMessageForm(r *page.Request) (*ui.Page, error) {
	return ui.Confirmation{Verb: "Delete", What: "the message", Parent: receivedLink(r),
		Permission: "sqs:DeleteMessage", Effect: "Nobody will receive it again."}.Page(), nil
}

func (x *inbox) deleteMessage(r *page.Request) (page.Outcome, error) {
	receipt := r.Value("receipt")
	if err := r.Exec(&wire.DeleteMessageInput{QueueUrl: queueName(r), ReceiptHandle: &receipt}); err != nil {
		return page.Outcome{}, err
	}
	x.remove(keyOf(r), func(m wire.Message) bool { return *m.ReceiptHandle == receipt })
	next := receivedLink(r)
	if len(x.get(keyOf(r), r.Now())) == 0 {
		next = thisQueue(r)
	}
	return page.Done(next.URL, "Deleted the message."), nil
}

func purgeForm(r *page.Request) (*ui.Page, error) {
	return ui.Confirmation{Verb: "Purge", What: r.Value("name"), Parent: thisQueue(r), Permission: "sqs:PurgeQueue",
		Effect: "All its messages are deleted."}.Page(), nil
}

func purge(r *page.Request) (page.Outcome, error) {
	return page.Done(thisQueue(r).URL, "Purged the queue."), r.Exec(&wire.PurgeQueueInput{QueueUrl: queueName(r)})
}

// redrives returns the section of a dead-letter queue, and nothing for another queue.
func redrives(r *page.Request) []ui.Component {
	sources, err := r.Call[wire.ListDeadLetterSourceQueuesOutput](
		&wire.ListDeadLetterSourceQueuesInput{QueueUrl: queueName(r)})
	if err != nil || len(sources.QueueUrls) == 0 {
		return nil
	}
	var d ui.Details
	d.Add("Source queues",
		ui.List(service.Convert(sources.QueueUrls, func(url *string) ui.Value { return queueLink(nameIn(*url)) })...))
	action := button(r, "Start redrive", "/queues/redrive", "sqs:StartMessageMoveTask")
	tasks, err := r.Call[wire.ListMessageMoveTasksOutput](&wire.ListMessageMoveTasksInput{SourceArn: queueARN(r)})
	if err != nil {
		return []ui.Component{ui.Box("Dead letters", d, ui.Failed(err))}
	}
	for _, t := range tasks.Results {
		status := ui.State(strings.ToLower(*t.Status))
		status.Note = query.Val(t.FailureReason)
		d.Add("Last redrive", status)
		d.Add("Moved", ui.Textf("%d of %d", *t.ApproximateNumberOfMessagesMoved, *t.ApproximateNumberOfMessagesToMove))
		if t.TaskHandle != nil {
			action = button(r, "Cancel redrive", "/queues/cancel-redrive", "sqs:CancelMessageMoveTask",
				"task", *t.TaskHandle).Immediate()
		}
	}
	return []ui.Component{ui.Section{Title: "Dead letters", Body: []ui.Component{d}, Actions: []ui.Action{action}}}
}

func redriveForm(r *page.Request) (*ui.Page, error) {
	to := queueField(r, "DestinationArn", "Destination")
	to.Help = "Leave this empty to return each message to its source queue."
	return form("Start redrive", thisQueue(r), "Start", "sqs:StartMessageMoveTask", to), nil
}

func redrive(r *page.Request) (page.Outcome, error) {
	return page.Done(thisQueue(r).URL, "Started the redrive."),
		r.Exec(r.Bind(&wire.StartMessageMoveTaskInput{SourceArn: queueARN(r)}, "DestinationArn"))
}

func cancelRedrive(r *page.Request) (page.Outcome, error) {
	return page.Done(thisQueue(r).URL, "Cancelled the redrive."),
		r.Exec(&wire.CancelMessageMoveTaskInput{TaskHandle: r.Optional("task")})
}
