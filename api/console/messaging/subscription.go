package messaging

import (
	"encoding/json"
	"slices"
	"strings"

	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/messaging"
	"eucad/api/service"
	"eucad/api/sns/wire"
	sqs "eucad/api/sqs/wire"
)

func readSubscriptions(r *page.Request) ([]wire.Subscription, error) {
	return r.All(&wire.ListSubscriptionsByTopicInput{TopicArn: topicARN(r)},
		func(out *wire.ListSubscriptionsByTopicOutput) []wire.Subscription { return out.Subscriptions })
}

func subscriptions(r *page.Request) ui.Section {
	const title = "Subscriptions"
	t := ui.Table{Label: title, Columns: []string{"Endpoint", "Protocol", "State", ""},
		Empty: ui.Empty{Text: "Nobody gets this topic's messages yet."}}
	all, err := readSubscriptions(r)
	if err != nil {
		return ui.Box(title, ui.Failed(err))
	}
	for _, s := range all {
		endpoint, state, buttons := ui.Mono(*s.Endpoint), ui.Badge("Pending confirmation", ui.Warning), ui.Buttons()
		if id, confirmed := strings.CutPrefix(*s.SubscriptionArn, *topicARN(r)+":"); confirmed {
			state, buttons = ui.Badge("Confirmed", ui.Good), ui.Buttons(
				button(r, "Settings", "/topics/subscription", "sns:GetSubscriptionAttributes", "id", id),
				button(r, "Unsubscribe", "/topics/unsubscribe", "sns:Unsubscribe", "id", id).As(ui.Danger))
		} else if id == "Deleted" {
			state = ui.Badge("Unsubscribed", ui.Neutral)
		}
		if name, own := strings.CutPrefix(*s.Endpoint, r.ARN("sqs", "")); own && queueIsGone(r, name) {
			endpoint, state = ui.Text(name), ui.Badge("Queue deleted", ui.Bad)
			state.Note = "Its messages are not delivered. Unsubscribe, or create the queue and subscribe it again."
		} else if own {
			endpoint = queueLink(name)
		}
		t.Add("", endpoint, ui.Text(*s.Protocol), state, buttons)
	}
	return ui.Section{Title: title, Body: []ui.Component{t},
		Actions: []ui.Action{button(r, "Subscribe", "/topics/subscribe", "sns:Subscribe")}}
}

func queueIsGone(r *page.Request, name string) bool {
	return r.May("sqs:GetQueueUrl") && isMissingQueue(r.Exec(&sqs.GetQueueUrlInput{QueueName: &name}))
}

func subscribeForm(r *page.Request) (*ui.Page, error) {
	endpoint := queueField(r, "Endpoint", "Endpoint")
	endpoint.Required, endpoint.Help = true, "A queue's ARN, a URL or an email address."
	endpoint.Causes = []string{"endpoint", "address"}
	return form("Subscribe", thisTopic(r), "Subscribe", "sns:Subscribe",
		ui.Field{Name: "Protocol", Label: "Protocol", Type: ui.Select, Value: "sqs",
			Options: ui.Options("sqs", "https", "http", "email", "email-json")}, endpoint,
		ui.Field{Name: "Allow", Label: "Allow the topic in the queue's policy", Type: ui.Checkbox, Value: "true",
			Help: "For a queue of this account. Without that, the queue gets nothing."}), nil
}

// subscribe also accepts an endpoint that is subscribed, because that repairs the policy of a queue.
func subscribe(r *page.Request) (page.Outcome, error) {
	endpoint, done := r.Value("Endpoint"), page.Done(thisTopic(r).URL, "Added the subscription.")
	all, _ := readSubscriptions(r) // subscribing needs no permission to list them
	if slices.ContainsFunc(all, func(s wire.Subscription) bool {
		confirmed := strings.HasPrefix(*s.SubscriptionArn, "arn:")
		return confirmed && *s.Endpoint == endpoint && *s.Protocol == r.Value("Protocol")
	}) {
		done.Message = &ui.Notice{Tone: ui.Neutral, Text: "The endpoint was already subscribed."}
	} else if err := r.Exec(r.Bind(&wire.SubscribeInput{TopicArn: topicARN(r)}, "Protocol", "Endpoint")); err != nil {
		return page.Outcome{}, err
	}
	if r.Checked("Allow") && strings.HasPrefix(endpoint, r.ARN("sqs", "")) {
		if err := allowTopic(r, endpoint); err != nil {
			return page.Partly(done.URL, "The queue is subscribed, but its policy could not be changed.", err), nil
		}
	}
	return done, nil
}

func allowTopic(r *page.Request, queue string) error {
	out, err := r.Call[sqs.GetQueueAttributesOutput](
		&sqs.GetQueueAttributesInput{QueueUrl: &queue, AttributeNames: []string{"Policy"}})
	var d messaging.Document
	if out.Attributes["Policy"] == "" {
		d.Version = "2012-10-17"
	} else {
		err = json.Unmarshal([]byte(out.Attributes["Policy"]), &d)
	}
	if err != nil {
		return err
	}
	label := "topic-" + r.Value("name")
	d.Remove(label)
	d.Statement = append(d.Statement, json.RawMessage(messaging.JSON(object{"Sid": label, "Effect": "Allow",
		"Principal": object{"Service": "sns.amazonaws.com"}, "Action": "sqs:SendMessage", "Resource": queue,
		"Condition": object{"ArnEquals": object{"aws:SourceArn": *topicARN(r)}}})))
	return r.Exec(&sqs.SetQueueAttributesInput{QueueUrl: &queue,
		Attributes: map[string]string{"Policy": messaging.JSON(d)}})
}

func subscriptionARN(r *page.Request) *string { return new(*topicARN(r) + ":" + r.Value("id")) }

func subscriptionForm(r *page.Request) (*ui.Page, error) {
	out, err := r.Call[wire.GetSubscriptionAttributesOutput](
		&wire.GetSubscriptionAttributesInput{SubscriptionArn: subscriptionARN(r)})
	a := splitRedrivePolicy(out.Attributes)
	fields := []ui.Field{
		{Name: "FilterPolicyScope", Label: "Filter on", Type: ui.Select,
			Options: ui.Options("MessageAttributes", "MessageBody")},
		{Name: "FilterPolicy", Label: "Filter policy", Type: ui.TextArea},
		{Name: "RawMessageDelivery", Label: "Deliver without the JSON envelope", Type: ui.Checkbox},
		queueField(r, deadLetterQueue, "Dead-letter queue")}
	if strings.HasPrefix(a["Protocol"], "http") {
		fields = append(fields, deliveryPolicyField)
	}
	p := form("Edit subscription", thisTopic(r), "Save", "sns:SetSubscriptionAttributes", filled(fields, a)...)
	p.Intro = "The endpoint is " + a["Endpoint"] + "."
	return p, err
}

func editSubscription(r *page.Request) (page.Outcome, error) {
	build := func(r *page.Request) (*ui.Page, error) {
		p, err := subscriptionForm(r)
		if r.Value("FilterPolicyScope") != "MessageBody" { // this scope would refuse an old policy that is nested
			slices.Reverse(p.Form.Fields)
		}
		return p, err
	}
	return page.Done(thisTopic(r).URL, "Saved the subscription."), eachChange(r, build, func(name, value string) error {
		if name == deadLetterQueue {
			name, value = "RedrivePolicy", messaging.JSON(object{name: value})
		}
		return r.Exec(&wire.SetSubscriptionAttributesInput{SubscriptionArn: subscriptionARN(r), AttributeName: &name,
			AttributeValue: service.Optional(value)})
	})
}

func unsubscribeForm(r *page.Request) (*ui.Page, error) {
	return ui.Confirmation{Verb: "Unsubscribe", What: "the endpoint", Parent: thisTopic(r), Permission: "sns:Unsubscribe",
		Effect: "It gets no more messages, including those that await delivery."}.Page(), nil
}

func unsubscribe(r *page.Request) (page.Outcome, error) {
	return page.Done(thisTopic(r).URL, "Deleted the subscription."),
		r.Exec(&wire.UnsubscribeInput{SubscriptionArn: subscriptionARN(r)})
}
