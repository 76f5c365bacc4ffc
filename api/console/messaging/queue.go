package messaging

import (
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"time"

	"eucad/api/console/cache"
	"eucad/api/console/chart"
	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/tagform"
	"eucad/api/console/ui"
	"eucad/api/messaging"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/api/sqs/wire"
	"eucad/store/cloud"
)

var queueList = ui.Link("Queues", "/queues")

var queueTags = tagform.Editor{
	Path: "/queues", Link: queueLink, AddAction: "sqs:TagQueue", RemoveAction: "sqs:UntagQueue", Read: readQueueTags,
	AddInput: func(name string, t tagform.Tag) any {
		return &wire.TagQueueInput{QueueUrl: &name, Tags: map[string]string{t.Key: t.Value}}
	},
	RemoveInput: func(name, key string) any { return &wire.UntagQueueInput{QueueUrl: &name, TagKeys: []string{key}} },
}

func queueLink(name string) ui.Value { return ui.Link(name, page.URL("/queues/detail", "name", name)) }

func thisQueue(r *page.Request) ui.Value { return queueLink(r.Value("name")) }

// queueURL returns "" if the user may not ask for the URL.
func queueURL(r *page.Request, name string) string {
	out, _ := r.Call[wire.GetQueueUrlOutput](&wire.GetQueueUrlInput{QueueName: &name})
	return query.Val(out.QueueUrl)
}

// queueName returns the name of the page's queue, which the API accepts in place of its URL.
func queueName(r *page.Request) *string { return new(r.Value("name")) }

func queueARN(r *page.Request) *string { return new(r.ARN("sqs", r.Value("name"))) }

// Queues returns a link to each of the account's queues.
func Queues(r *page.Request) ([]ui.Value, error) {
	return page.Items(r, page.Collection[ui.Value]{Name: "queues", Table: "sqs_queue",
		Key:  func(x *ui.Value) (id, order string) { return r.ARN("sqs", x.Text), "" },
		List: func([]string) ([]ui.Value, error) { return readQueues(r) }})
}

func readQueues(r *page.Request) ([]ui.Value, error) {
	urls, err := r.All(&wire.ListQueuesInput{}, func(out *wire.ListQueuesOutput) []string { return out.QueueUrls })
	return service.Convert(urls, func(url *string) ui.Value { return queueLink(nameIn(*url)) }), err
}

// queueField suggests the account's queues, if the user may list them.
func queueField(r *page.Request, name, label string) ui.Field {
	options, _ := lookup.CachedChoices("queues", cache.Tables("sqs_queue"), queueOptions)(r)
	return ui.Field{Name: name, Label: label, Options: options}
}

func queueOptions(r *page.Request) (options []ui.Option, _ error) {
	all, err := Queues(r)
	for _, q := range all {
		options = append(options, ui.Option{Value: r.ARN("sqs", q.Text), Label: q.Text})
	}
	return options, err
}

// Forms show the members of a RedrivePolicy as if they were attributes.
const (
	deadLetterQueue = "deadLetterTargetArn"
	maxReceives     = "maxReceiveCount"
)

func splitRedrivePolicy(attributes map[string]string) map[string]string {
	var p struct {
		DeadLetterTargetArn string
		MaxReceiveCount     json.Number
	}
	if json.Unmarshal([]byte(attributes["RedrivePolicy"]), &p) == nil {
		attributes[deadLetterQueue], attributes[maxReceives] = p.DeadLetterTargetArn, string(p.MaxReceiveCount)
	}
	return attributes
}

func isMissingQueue(err error) bool {
	code := cloud.FaultCode(err)
	return code == "QueueDoesNotExist" || code == "AWS.SimpleQueueService.NonExistentQueue"
}

func queueAttributes(r *page.Request, name string) (map[string]string, error) {
	out, err := r.Call[wire.GetQueueAttributesOutput](
		&wire.GetQueueAttributesInput{QueueUrl: &name, AttributeNames: []string{"All"}})
	if isMissingQueue(err) {
		err = page.ErrNotFound
	}
	return splitRedrivePolicy(out.Attributes), err
}

func count(attributes map[string]string, state string) ui.Value {
	n, err := strconv.ParseInt(attributes["ApproximateNumberOfMessages"+state], 10, 64)
	if err != nil {
		return ui.Value{}
	}
	return ui.Number(n)
}

func listQueues(r *page.Request) (*ui.Page, error) {
	create := r.Action("Create queue", "/queues/create", "sqs:CreateQueue")
	t := ui.Table{Label: "Queues", Columns: []string{"Name", "Type", "Available", "In flight"},
		Empty: ui.Empty{Text: "No queues yet. Create one to pass work between programs.", Actions: []ui.Action{create}}}
	addCounts := func(name string, cells []ui.Value) []ui.Value {
		a, _ := queueAttributes(r, name) // the counts are empty if the user may not read them
		return append(cells[:2], count(a, ""), count(a, "NotVisible"))
	}
	counted := false
	read := func(rows *page.Rows) error {
		all, err := Queues(r)
		for _, q := range all {
			cells := []ui.Value{q, kind(q.Text), {}, {}}
			if counted = rows.Volatile; counted {
				cells = addCounts(q.Text, cells)
			}
			rows.Add(q.Text, cells...)
		}
		return err
	}
	t, listed, err := r.Paged(t, page.Listing{Read: read, Filters: []string{"Type"}, Watch: cache.Tables("sqs_queue"),
		Volatile: t.Columns[2:]})
	for i, row := range t.Rows {
		if !counted {
			t.Rows[i].Cells = addCounts(row.ID, row.Cells)
		}
	}
	return &ui.Page{Title: "Queues", Live: !counted || listed.Count <= page.PageSize, Body: []ui.Component{t},
		Actions: []ui.Action{create.As(ui.Primary)}}, err
}

func queueFields(r *page.Request) []ui.Field {
	return append([]ui.Field{
		{Name: "VisibilityTimeout", Label: "Visibility timeout in seconds", Type: ui.Integer, Required: true},
		{Name: "MessageRetentionPeriod", Label: "Retention in seconds", Type: ui.Integer, Required: true},
		{Name: "DelaySeconds", Label: "Delay in seconds", Type: ui.Integer, Required: true},
		{Name: "ReceiveMessageWaitTimeSeconds", Label: "Long poll in seconds", Type: ui.Integer, Required: true},
		{Name: "MaximumMessageSize", Label: "Largest message in bytes", Type: ui.Integer, Required: true},
		queueField(r, deadLetterQueue, "Dead-letter queue"),
		{Name: maxReceives, Label: "Maximum receives", Type: ui.Integer, Help: "Needed with a dead-letter queue."},
		{Name: "SqsManagedSseEnabled", Label: "Encrypt without KMS", Type: ui.Checkbox},
	}, commonFields(r)...)
}

func readQueueTags(r *page.Request, name string) (tags []tagform.Tag, _ error) {
	out, err := r.Call[wire.ListQueueTagsOutput](&wire.ListQueueTagsInput{QueueUrl: &name})
	for _, key := range slices.Sorted(maps.Keys(out.Tags)) {
		tags = append(tags, tagform.Tag{Key: key, Value: out.Tags[key]})
	}
	return tags, err
}

func showQueue(r *page.Request) (*ui.Page, error) {
	name := r.Value("name")
	a, err := queueAttributes(r, name)
	if err != nil {
		return nil, err
	}
	var counts, details ui.Details
	counts.Add("Available", count(a, ""))
	counts.Add("In flight", count(a, "NotVisible"))
	counts.Add("Delayed", count(a, "Delayed"))
	if url := queueURL(r, name); url != "" {
		details.Add("URL", ui.Mono(url))
	}
	tags, err := readQueueTags(r, name)
	return &ui.Page{Title: name, Parent: queueList, Live: true,
		Body: slices.Concat([]ui.Component{ui.Tiles(counts)}, redrives(r), []ui.Component{queueCharts(r),
			settings(a["QueueArn"], queueFields(r), a, details), queueTags.Section(r, name, tags, err)}),
		Actions: []ui.Action{button(r, "Send message", "/queues/send", "sqs:SendMessage").As(ui.Primary),
			button(r, "Receive messages", "/queues/receive", "sqs:ReceiveMessage"),
			button(r, "Edit", "/queues/edit", "sqs:SetQueueAttributes"),
			button(r, "Purge", "/queues/purge", "sqs:PurgeQueue").As(ui.Danger),
			button(r, "Delete", "/queues/delete", "sqs:DeleteQueue").As(ui.Danger)}}, nil
}

func queueCharts(r *page.Request) ui.Section {
	q := chart.Source{"AWS/SQS", "QueueName", r.Value("name")}
	rate := func(what string) chart.Line { return q.Line(what, "NumberOfMessages"+what, "Sum").Per(time.Minute) }
	return chart.Section(r, chart.API(r),
		chart.New("Backlog", "", q.Line("Available", "ApproximateNumberOfMessagesVisible", "Maximum"),
			q.Line("In flight", "ApproximateNumberOfMessagesNotVisible", "Maximum")),
		chart.New("Messages per minute", "", rate("Sent"), rate("Received"), rate("Deleted")),
		chart.New("Oldest message", "s", q.Line("Age", "ApproximateAgeOfOldestMessage", "Maximum")))
}

func createQueueForm(*page.Request) (*ui.Page, error) {
	return form("Create queue", queueList, "Create", "sqs:CreateQueue", nameField), nil
}

func createQueue(r *page.Request) (page.Outcome, error) {
	name := r.Value("Name")
	in := &wire.CreateQueueInput{QueueName: &name}
	if isFIFO(name) {
		in.Attributes = map[string]string{"FifoQueue": "true"}
	}
	return createNew(r, "queue", queueLink(name), r.Exec(&wire.GetQueueUrlInput{QueueName: &name}), in)
}

func editQueueForm(r *page.Request) (*ui.Page, error) {
	a, err := queueAttributes(r, r.Value("name"))
	return form("Edit "+r.Value("name"), thisQueue(r), "Save", "sqs:SetQueueAttributes", filled(queueFields(r), a)...), err
}

func editQueue(r *page.Request) (page.Outcome, error) {
	changes := map[string]string{}
	err := eachChange(r, editQueueForm, func(name, value string) error {
		switch target := r.Value(deadLetterQueue); {
		case name != deadLetterQueue && name != maxReceives:
			changes[name] = value
		case target == "":
			changes["RedrivePolicy"] = ""
		default:
			n, _ := strconv.Atoi(r.Value(maxReceives)) // the API refuses 0
			changes["RedrivePolicy"] = messaging.JSON(object{deadLetterQueue: target, maxReceives: n})
		}
		return nil
	})
	if err == nil {
		err = r.Exec(&wire.SetQueueAttributesInput{QueueUrl: queueName(r), Attributes: changes})
	}
	return page.Done(thisQueue(r).URL, "Saved the queue."), err
}

func deleteQueueForm(r *page.Request) (*ui.Page, error) {
	return ui.Confirmation{Verb: "Delete", What: r.Value("name"), Parent: thisQueue(r), Permission: "sqs:DeleteQueue",
		Effect: "Its messages are deleted with it."}.Page(), nil
}

func deleteQueue(r *page.Request) (page.Outcome, error) {
	return page.Done(queueList.URL, "Deleted the queue."), r.Exec(&wire.DeleteQueueInput{QueueUrl: queueName(r)})
}
