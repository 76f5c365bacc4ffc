package messaging

import (
	"strconv"
	"time"

	"eucad/api/console/cache"
	"eucad/api/console/chart"
	"eucad/api/console/page"
	"eucad/api/console/tagform"
	"eucad/api/console/ui"
	"eucad/api/service"
	"eucad/api/sns/wire"
)

var topicList = ui.Link("Topics", "/topics")

var topicTags = tagform.Editor{
	Path: "/topics", Link: topicLink, AddAction: "sns:TagResource", RemoveAction: "sns:UntagResource",
	Read: readTopicTags,
	AddInput: func(_ string, t tagform.Tag) any {
		return &wire.TagResourceInput{Tags: []wire.Tag{{Key: &t.Key, Value: &t.Value}}}
	},
	RemoveInput: func(_, key string) any { return &wire.UntagResourceInput{TagKeys: []string{key}} },
	Call: func(r *page.Request, _ string, in any) error { // only the request knows the topic's region and account
		switch in := in.(type) {
		case *wire.TagResourceInput:
			in.ResourceArn = topicARN(r)
		case *wire.UntagResourceInput:
			in.ResourceArn = topicARN(r)
		}
		return r.Exec(in)
	},
}

func topicLink(name string) ui.Value { return ui.Link(name, page.URL("/topics/detail", "name", name)) }

func thisTopic(r *page.Request) ui.Value { return topicLink(r.Value("name")) }

func topicARN(r *page.Request) *string { return new(r.ARN("sns", r.Value("name"))) }

// Topics returns a link to each of the account's topics.
func Topics(r *page.Request) ([]ui.Value, error) {
	return page.Items(r, page.Collection[ui.Value]{Name: "topics", Table: "sns_topic",
		Key:  func(x *ui.Value) (id, order string) { return r.ARN("sns", x.Text), "" },
		List: func([]string) ([]ui.Value, error) { return readTopics(r) }})
}

func readTopics(r *page.Request) ([]ui.Value, error) {
	all, err := r.All(&wire.ListTopicsInput{}, func(out *wire.ListTopicsOutput) []wire.Topic { return out.Topics })
	return service.Convert(all, func(t *wire.Topic) ui.Value { return topicLink(nameIn(*t.TopicArn)) }), err
}

func listTopics(r *page.Request) (*ui.Page, error) {
	create := r.Action("Create topic", "/topics/create", "sns:CreateTopic")
	t := ui.Table{Label: "Topics", Columns: []string{"Name", "Type", "ARN"}, Empty: ui.Empty{
		Text: "No topics yet. Create one to send notifications to queues, URLs and people.", Actions: []ui.Action{create}}}
	read := func(rows *page.Rows) error {
		all, err := Topics(r)
		for _, topic := range all {
			rows.Add(topic.Text, topic, kind(topic.Text), ui.Mono(r.ARN("sns", topic.Text)))
		}
		return err
	}
	t, _, err := r.Paged(t, page.Listing{Read: read, Filters: []string{"Type"}, Watch: cache.Tables("sns_topic")})
	return &ui.Page{Title: "Topics", Live: true, Body: []ui.Component{t},
		Actions: []ui.Action{create.As(ui.Primary)}}, err
}

func topicAttributes(r *page.Request) (map[string]string, error) {
	out, err := r.Call[wire.GetTopicAttributesOutput](&wire.GetTopicAttributesInput{TopicArn: topicARN(r)})
	return out.Attributes, err
}

var deliveryPolicyField = ui.Field{Name: "DeliveryPolicy", Label: "Delivery policy for HTTP", Type: ui.TextArea}

func topicFields(r *page.Request) []ui.Field {
	name := ui.Field{Name: "DisplayName", Label: "Display name", Help: "Emails show it as their sender."}
	return append(append([]ui.Field{name}, commonFields(r)...), deliveryPolicyField)
}

func readTopicTags(r *page.Request, name string) ([]tagform.Tag, error) {
	out, err := r.Call[wire.ListTagsForResourceOutput](
		&wire.ListTagsForResourceInput{ResourceArn: new(r.ARN("sns", name))})
	return tagform.From(out.Tags), err
}

func showTopic(r *page.Request) (*ui.Page, error) {
	a, err := topicAttributes(r)
	if err != nil {
		return nil, err
	}
	name := r.Value("name")
	tags, err := readTopicTags(r, name)
	rate := func(of, what string) chart.Line {
		return chart.Source{"AWS/SNS", "TopicName", name}.Line(what, "NumberOf"+of+what, "Sum").Per(time.Minute)
	}
	charts := chart.Section(r, chart.API(r), chart.New("Messages per minute", "", rate("Messages", "Published")),
		chart.New("Notifications per minute", "", rate("Notifications", "Delivered"), rate("Notifications", "Failed")))
	return &ui.Page{Title: name, Parent: topicList,
		Body: []ui.Component{subscriptions(r), charts, settings(*topicARN(r), topicFields(r), a, nil),
			topicTags.Section(r, name, tags, err)},
		Actions: []ui.Action{button(r, "Publish message", "/topics/publish", "sns:Publish").As(ui.Primary),
			button(r, "Edit", "/topics/edit", "sns:SetTopicAttributes"),
			button(r, "Delete", "/topics/delete", "sns:DeleteTopic").As(ui.Danger)}}, nil
}

func createTopicForm(*page.Request) (*ui.Page, error) {
	return form("Create topic", topicList, "Create", "sns:CreateTopic", nameField), nil
}

func createTopic(r *page.Request) (page.Outcome, error) {
	name := r.Value("Name")
	probe := r.Exec(&wire.GetTopicAttributesInput{TopicArn: new(r.ARN("sns", name))})
	return createNew(r, "topic", topicLink(name), probe, &wire.CreateTopicInput{Name: &name,
		Attributes: map[string]string{"FifoTopic": strconv.FormatBool(isFIFO(name))}})
}

func editTopicForm(r *page.Request) (*ui.Page, error) {
	a, err := topicAttributes(r)
	return form("Edit "+r.Value("name"), thisTopic(r), "Save", "sns:SetTopicAttributes", filled(topicFields(r), a)...), err
}

func editTopic(r *page.Request) (page.Outcome, error) {
	return page.Done(thisTopic(r).URL, "Saved the topic."), eachChange(r, editTopicForm, func(name, value string) error {
		return r.Exec(&wire.SetTopicAttributesInput{TopicArn: topicARN(r), AttributeName: &name,
			AttributeValue: service.Optional(value)})
	})
}

func publishForm(r *page.Request) (*ui.Page, error) {
	fields := append([]ui.Field{{Name: "Subject", Label: "Subject"}}, messageFields(r)...)
	return form("Publish message", thisTopic(r), "Publish", "sns:Publish", fields...), nil
}

func publish(r *page.Request) (page.Outcome, error) {
	err := r.Exec(r.Bind(&wire.PublishInput{TopicArn: topicARN(r), Message: new(r.Text("Body"))},
		"Subject", "MessageGroupId", "MessageDeduplicationId"))
	return page.Done(thisTopic(r).URL, "Published the message."), err
}

func deleteTopicForm(r *page.Request) (*ui.Page, error) {
	return ui.Confirmation{Verb: "Delete", What: r.Value("name"), Parent: thisTopic(r), Permission: "sns:DeleteTopic",
		Effect: "Its subscriptions and undelivered messages are deleted with it."}.Page(), nil
}

func deleteTopic(r *page.Request) (page.Outcome, error) {
	return page.Done(topicList.URL, "Deleted the topic."), r.Exec(&wire.DeleteTopicInput{TopicArn: topicARN(r)})
}
