package s3

import (
	"cmp"
	"encoding/json"
	"encoding/xml"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"eucad/api/delivery"
	"eucad/api/protocol"
	"eucad/store/base/arn"
	"eucad/store/cloud"
	"eucad/store/object"
)

const (
	notificationSetting = "notification"
	maxDestinations     = 100
)

type notifications struct {
	Topics      []destination `xml:"TopicConfiguration"`
	Queues      []destination `xml:"QueueConfiguration"`
	Functions   []destination `xml:"CloudFunctionConfiguration"`
	EventBridge *struct{}     `xml:"EventBridgeConfiguration"`
	Unknown     []struct{}    `xml:",any"`
}

func (n *notifications) destinations() []destination {
	return slices.Concat(n.Queues, n.Topics, n.Functions)
}

// A destination is a queue, a topic or a function, and the events that it gets.
type destination struct {
	ID           string   `xml:"Id"`
	Queue, Topic string   `xml:",omitempty"`
	Function     string   `xml:"CloudFunction,omitempty"`
	Events       []string `xml:"Event"`
	Filter       *struct {
		Rules []struct{ Name, Value string } `xml:"S3Key>FilterRule"`
	}
}

func (d *destination) arn() string { return d.Queue + d.Topic + d.Function }

// filter returns the Prefix or the Suffix. It is URL-encoded, like the keys in notifications.
func (d *destination) filter(name string) string {
	for i := 0; d.Filter != nil && i < len(d.Filter.Rules); i++ {
		if r := d.Filter.Rules[i]; r.Name == name {
			decoded, _ := url.QueryUnescape(r.Value)
			return cmp.Or(decoded, r.Value)
		}
	}
	return ""
}

// covers reports whether a configured type, such as s3:ObjectCreated:*, includes t.
func covers(configured string, t eventType) bool {
	family, _, specific := strings.Cut(t.name, ":")
	return configured == "s3:"+t.name || specific && configured == "s3:"+family+":*"
}

func (d *destination) wants(t eventType) bool {
	return slices.ContainsFunc(d.Events, func(configured string) bool { return covers(configured, t) })
}

func (d *destination) overlaps(other destination) bool {
	related := func(has func(s, part string) bool, name string) bool {
		a, b := d.filter(name), other.filter(name)
		return has(a, b) || has(b, a)
	}
	return related(strings.HasPrefix, "Prefix") && related(strings.HasSuffix, "Suffix") &&
		slices.ContainsFunc(eventTypes, func(t eventType) bool { return d.wants(t) && other.wants(t) })
}

func notificationsOf(b *object.Bucket) *notifications {
	return object.Parsed(b, notificationSetting, func(text string) *notifications {
		var n notifications
		_ = xml.Unmarshal([]byte(text), &n) // it is empty, or putNotification wrote it
		return &n
	})
}

func (c *call) getNotification() error {
	if c.bucket.Settings[notificationSetting] == "" {
		return constant("NotificationConfiguration", "")(c)
	}
	return c.answerSetting(notificationSetting, nil)
}

func (c *call) putNotification() error {
	var n notifications
	if err := c.readXML(&n); err != nil {
		return err
	}
	if err := n.normalize(c.s.Region); err != nil {
		return err
	}
	if !strings.EqualFold(c.Header.Get("X-Amz-Skip-Destination-Validation"), "true") {
		if err := c.testDestinations(&n); err != nil {
			return err
		}
	}
	c.destinations = n.targets()
	text := ""
	if len(n.destinations()) > 0 || n.EventBridge != nil {
		text = documentText(struct {
			XMLName xml.Name
			notifications
		}{xml.Name{Space: namespace, Local: "NotificationConfiguration"}, n})
	}
	return c.storeSettings(map[string]string{notificationSetting: text})
}

// normalize validates n, and gives it the IDs and the spelling that AWS returns.
func (n *notifications) normalize(region string) (err error) {
	switch {
	case len(n.Unknown) > 0:
		return malformedXML("the configuration has an unknown element")
	case len(n.destinations()) > maxDestinations:
		return cloud.Faultf("InvalidArgument", "A bucket can have at most %d notifications.", maxDestinations)
	}
	for i, d := range n.Queues {
		err = cmp.Or(err, n.Queues[i].normalize("Queue", d.Queue, "sqs", region))
	}
	for i, d := range n.Topics {
		err = cmp.Or(err, n.Topics[i].normalize("Topic", d.Topic, "sns", region))
	}
	for i, d := range n.Functions {
		err = cmp.Or(err, n.Functions[i].normalize("CloudFunction", d.Function, "lambda", region))
	}
	all := n.destinations()
	for i := 0; err == nil && i < len(all); i++ {
		if slices.ContainsFunc(all[:i], func(d destination) bool { return d.ID == all[i].ID }) {
			err = invalidArg("Id", all[i].ID, "Same ID used for multiple configurations. IDs must be unique.")
		} else if slices.ContainsFunc(all[:i], all[i].overlaps) {
			err = cloud.Faultf("InvalidArgument", "Configuration is ambiguously defined. Cannot have overlapping "+
				"suffixes in two rules if the prefixes are overlapping for the same event type.")
		}
	}
	return err
}

func (d *destination) normalize(element, target, service, region string) error {
	d.ID = cmp.Or(d.ID, protocol.NewID())
	switch parsed := arn.Parse(target); {
	case parsed.Service != service || target != d.arn(), d.Function != "" && !delivery.IsFunction(target, parsed.Region):
		return invalidArg(element, target, "The ARN could not be parsed")
	case parsed.Region != region:
		return invalidArg(element, target, "The notification destination must be in the bucket's region")
	case parsed.FIFO():
		return invalidArg(element, target,
			"FIFO queues and topics are not supported. Reach a FIFO queue through EventBridge.")
	case len(d.Events) == 0 || len(d.Events) > 2*len(eventTypes) || len(d.ID) > 255:
		return malformedXML("a notification needs distinct events, and an Id of at most 255 bytes")
	}
	for _, name := range d.Events {
		if !slices.ContainsFunc(eventTypes, func(t eventType) bool { return covers(name, t) }) {
			return invalidArg("Event", name, "The event is not supported for notifications in this cloud")
		}
	}
	for i := 0; d.Filter != nil && i < len(d.Filter.Rules); i++ {
		r := &d.Filter.Rules[i]
		name := map[string]string{"prefix": "Prefix", "suffix": "Suffix"}[strings.ToLower(r.Name)]
		switch {
		case name == "":
			return invalidArg("FilterRule.Name", r.Name, "filter rule name must be either prefix or suffix")
		case i > 1 || i == 1 && d.Filter.Rules[0].Name == name:
			return invalidArg("FilterRule.Name", r.Name, "Cannot specify more than one %s rule in a filter.", r.Name)
		case len(r.Value) > 1024:
			return invalidArg("FilterRule.Value", r.Value, "Size of filter rule value cannot exceed 1024 bytes")
		}
		r.Name = name
	}
	return nil
}

// testDestinations sends the test event to each queue and topic. As on AWS, a function gets none.
func (c *call) testDestinations(n *notifications) error {
	body, _ := json.Marshal(map[string]string{"Service": "Amazon S3", "Event": "s3:TestEvent",
		"Time": time.Now().UTC().Format(timeFormat), "Bucket": c.name, "RequestId": c.id, "HostId": c.id})
	var details []any
	tested := map[string]bool{}
	for _, d := range n.destinations() {
		if tested[d.arn()] {
			continue
		}
		tested[d.arn()] = true
		test := delivery.FromMessage(d.message(c.bucket, body))
		test.DryRun = d.Function != ""
		switch err := c.s.deliveries.Send(c.Context(), test); {
		case delivery.Temporary(err):
			return fmt.Errorf("%w %w", cloud.Faultf(object.Unavailable, "A destination is unavailable; try again."), err)
		case err != nil:
			_, reason := delivery.Describe(err)
			i := len(details)/4 + 1
			details = append(details, fmt.Sprint("ArgumentName", i), d.arn(), fmt.Sprint("ArgumentValue", i), reason)
		}
	}
	if details == nil {
		return nil
	}
	// Clients print only the message, so it repeats the first cause.
	return with(cloud.Faultf("InvalidArgument", "Unable to validate the following destination configurations: %.256s: %s",
		details[1], details[3]), details...)
}
