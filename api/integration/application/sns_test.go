package application

import (
	"crypto"
	"crypto/rsa"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"eucad/api/service/servicetest"
)

const (
	badParameter = "InvalidParameter"
	unauthorized = "AuthorizationError"
)

// A topic is one as a client uses it.
type topic struct {
	*messagingSite
	c   *servicetest.Client
	arn string
}

func attributes(pairs ...string) (form []string) {
	for i, s := range pairs {
		form = append(form, fmt.Sprint("Attributes.entry.", i/2+1, []string{".key", ".value"}[i%2]), s)
	}
	return form
}

func attribute(name, dataType, value string) []string {
	const entry = "MessageAttributes.entry.1."
	return []string{entry + "Name", name, entry + "Value.DataType", dataType, entry + "Value.StringValue", value}
}

func (s *messagingSite) topic(name string, settings ...string) topic {
	s.t.Helper()
	r := s.Root.Query("sns:CreateTopic", append(attributes(settings...), "Name", name)...).OK()
	return topic{s, s.Root, r.Field("TopicArn")}
}

func (p topic) as(c *servicetest.Client) topic { return topic{p.messagingSite, c, p.arn} }

func (p topic) call(action string, form ...string) *servicetest.Response {
	return p.c.Query("sns:"+action, append(form, "TopicArn", p.arn)...)
}

func (p topic) set(name, value string) *servicetest.Response {
	return p.call("SetTopicAttributes", "AttributeName", name, "AttributeValue", value)
}

func (p topic) publish(message string, form ...string) *servicetest.Response {
	return p.call("Publish", append(form, "Message", message)...)
}

func (p topic) subscribe(protocol, endpoint string, settings ...string) *servicetest.Response {
	return p.call("Subscribe", append(attributes(settings...), "Protocol", protocol, "Endpoint", endpoint)...)
}

// inbox returns a queue whose policy allows the topic.
func (p topic) inbox(name string) queue {
	return p.queueOf(p.c, name, "ReceiveMessageWaitTimeSeconds", "20", "VisibilityTimeout", "3600",
		"Policy", allow("sqs:SendMessage", "*", `"Principal": {"Service": "sns.amazonaws.com"}`,
			`"Condition": {"ArnEquals": {"aws:SourceArn": "`+p.arn+`"}}`))
}

func (p topic) rawInbox(name string, settings ...string) queue {
	p.t.Helper()
	q := p.inbox(name)
	p.subscribe("sqs", q.arn, append(settings, "RawMessageDelivery", "true")...).OK()
	return q
}

// visit gets one of the cloud's URLs without a signature.
func (s *messagingSite) visit(url any) *servicetest.Response {
	path := strings.TrimPrefix(url.(string), "http://localhost")
	return (&servicetest.Client{Site: s.Site}).REST("sns", http.MethodGet, path, "")
}

// verify decodes an envelope, and checks its signature as a subscriber does.
func (s *messagingSite) verify(body, wantType string) (e object) {
	s.t.Helper()
	s.Must(json.Unmarshal([]byte(body), &e))
	s.equal("the type", e["Type"], wantType)
	block, _ := pem.Decode([]byte(s.visit(e["SigningCertURL"]).OK().Body))
	certificate, err := x509.ParseCertificate(block.Bytes)
	s.Must(err)
	algorithm := map[any]crypto.Hash{"1": crypto.SHA1, "2": crypto.SHA256}[e["SignatureVersion"]]
	h := algorithm.New()
	for name := range strings.FieldsSeq("Message MessageId Subject SubscribeURL Timestamp Token TopicArn Type") {
		if value, ok := e[name]; ok {
			fmt.Fprint(h, name, "\n", value, "\n")
		}
	}
	signature, err := base64.StdEncoding.DecodeString(e["Signature"].(string))
	s.Must(err)
	s.Must(rsa.VerifyPKCS1v15(certificate.PublicKey.(*rsa.PublicKey), algorithm, h.Sum(nil), signature))
	return e
}

func TestTopicSettings(t *testing.T) {
	play(t, func(s *messagingSite) {
		p, q := s.topic("a", "DisplayName", "Shop", "SQSSuccessFeedbackSampleRate", "0"), s.queue("q")
		s.topic("a")
		s.Root.Query("sns:CreateTopic", append(attributes("DisplayName", "b"), "Name", "a")...).Fails(badParameter, "exists")
		s.Root.Query("sns:CreateTopic", "Name", "a.fifo").Fails(badParameter)
		for name, value := range map[string]string{"Colour": "", "Policy": "{", "SignatureVersion": "3", "FifoTopic": "true",
			"DisplayName": "a\nb", "TracingConfig": "Active", "HTTPFailureFeedbackRoleArn": "x",
			"DeliveryPolicy": `{"http": {"defaultHealthyRetryPolicy": {"numRetries": 101}}}`} {
			p.set(name, value).Fails(badParameter)
		}
		for _, protocol := range []string{"sms", "application", "firehose"} {
			p.subscribe(protocol, "x").Fails(badParameter, "not supported")
		}
		s.Root.Query("sns:Publish", "PhoneNumber", "1", "Message", "x").Fails(badParameter, "not supported")
		p.subscribe("sqs", q.arn+".fifo").Fails(badParameter)
		for name, value := range map[string]string{"FilterPolicy": `{"a": {"b": [1]}}`, "RawMessageDelivery": "1",
			"RedrivePolicy": `{"deadLetterTargetArn": "x"}`, "ReplayPolicy": "x", "DeliveryPolicy": "{}"} {
			p.subscribe("sqs", q.arn, name, value).Fails(badParameter, name)
		}
		sub := p.subscribe("sqs", q.arn).OK().Field("SubscriptionArn")
		s.limit("subscriptions-per-topic", 1)
		p.subscribe("sqs", q.arn).OK(sub)
		p.subscribe("sqs", q.arn+"2").Fails("SubscriptionLimitExceeded")
		p.subscribe("sqs", q.arn, "RawMessageDelivery", "true").Fails(badParameter, "exists")
		p.call("GetTopicAttributes").OK("Shop", "SubscriptionsConfirmed</key><value>1<")
		s.Root.Query("sns:ListSubscriptions").OK(sub)
		s.Root.Query("sns:TagResource", "ResourceArn", p.arn, "Tags.member.1.Key", "k", "Tags.member.1.Value", "").OK()
		s.Root.Query("sns:ListTagsForResource", "ResourceArn", p.arn).OK("<Key>k<")

		p.publish("").Fails(badParameter, "Empty")
		p.publish(strings.Repeat("é", 128<<10)+"x").Fails(badParameter, "too long")
		p.publish("x", "Subject", "a\r\nb").Fails(badParameter)
		p.publish(`{"sqs": "x"}`, "MessageStructure", "json").Fails(badParameter, "default")
		p.publish("x", attribute("a", "Number", "x")...).Fails("ParameterValueInvalid")
		p.call("DeleteTopic").OK()
		p.call("DeleteTopic").OK()
		p.publish("x").Fails("NotFound")
		s.Root.Query("sns:GetSubscriptionAttributes", "SubscriptionArn", sub).Fails("NotFound")
	})
}

func TestFanOut(t *testing.T) {
	play(t, func(s *messagingSite) {
		p := s.topic("a")
		raw, wrapped, dead, foreign := p.rawInbox("raw"), p.inbox("wrapped"), p.inbox("dead"), s.topic("b").inbox("foreign")
		p.subscribe("sqs", wrapped.arn).OK()
		p.subscribe("sqs", foreign.arn, "RedrivePolicy", `{"deadLetterTargetArn": "`+dead.arn+`"}`).OK()
		id := p.publish(`{"default": "no", "sqs": "<é>"}`,
			append(attribute("n", "Number", "1"), "Subject", "Hello", "MessageStructure", "json")...).OK().Field("MessageId")
		s.equal("the attribute", *raw.want("<é>")[0].MessageAttributes["n"].StringValue, 1)
		foreign.want("")
		s.wantSums(p.arn, map[string]int{"NumberOfMessagesPublished": 1, "NumberOfNotificationsDelivered": 2,
			"NumberOfNotificationsFailed": 1, "NumberOfNotificationsRedrivenToDlq": 1})
		s.restart()
		for _, q := range []queue{wrapped, dead} {
			e := s.verify(*q.receive()[0].Body, "Notification")
			s.equal("the envelope", []any{e["MessageId"], e["Subject"], e["Message"], e["MessageAttributes"]},
				"["+id+" Hello <é> map[n:map[Type:Number Value:1]]]")
			s.visit(e["UnsubscribeURL"]).Fails(unauthorized)
		}
	})
}

func TestFilters(t *testing.T) {
	play(t, func(s *messagingSite) {
		p := s.topic("a")
		colour := p.rawInbox("colour", "FilterPolicy", `{"item.colour": ["red"]}`)
		price := p.rawInbox("price", "FilterPolicy", `{"price": [{"numeric": [">", 10]}]}`)
		body := p.rawInbox("body", "FilterPolicy", `{"a": {"b": [1]}}`, "FilterPolicyScope", "MessageBody")
		for _, m := range [][4]string{{"red", "item.colour", "String", "red"}, {"dear", "price", "Number", "1.1e1"},
			{"both", "item.colour", "String.Array", `["blue", "red"]`}, {"bad", "item.colour", "String.Array", `["red"`},
			{`{"a":{"b":1}}`, "price", "Number", "10"}, {`{"a":{"b":2}}`, "price", "String", "11"}} {
			p.publish(m[0], attribute(m[1], m[2], m[3])...).OK()
			sleep(0)
		}
		colour.want("red both")
		price.want("dear")
		body.want(`{"a":{"b":1}}`)
		const metric = "NumberOfNotificationsFilteredOut"
		s.wantSums(p.arn, map[string]int{metric: 8, metric + "-InvalidAttributes": 2, metric + "-InvalidMessageBody": 4})
	})
}

func TestFIFOTopicSurvivesOutages(t *testing.T) {
	play(t, func(s *messagingSite) {
		key := s.Root.JSON("kms:CreateKey", "{}").OK().Field("Arn")
		p := s.topic("a.fifo", "FifoTopic", "true", "ContentBasedDeduplication", "true", "KmsMasterKeyId", key)
		q, standard := p.rawInbox("q.fifo"), p.inbox("standard")
		p.subscribe("sqs", standard.arn, "FilterPolicy", `{"a": ["b"]}`).OK()
		p.publish("x").Fails(badParameter, "MessageGroupId")
		p.as(s.Root.AddUser("user", allow("sns:*", "*"))).publish("x", "MessageGroupId", "g").Fails("KMSAccessDenied")

		s.limit("queue-bytes", 0)
		number := p.publish("confidential", append(attribute("a", "String", "b"), "MessageGroupId", "g")...).OK().
			Field("SequenceNumber")
		var batch []string
		for i, body := range strings.Fields("1 2 confidential 3") {
			entry := fmt.Sprint("PublishBatchRequestEntries.member.", i+1)
			batch = append(batch, entry+".Id", body, entry+".Message", body, entry+".MessageGroupId", "g")
		}
		p.call("PublishBatch", batch...).OK(number)
		s.Root.JSON("kms:DisableKey", `{"KeyId": "`+key+`"}`).OK()
		s.restart()
		s.limit("queue-bytes", 1<<20)
		q.want("")
		s.equal("the pending deliveries", s.rows("delivery"), 5)
		s.equal("the message is on disk", s.stores("confidential"), false)
		p.publish("x", "MessageGroupId", "g").Fails("KMSDisabled")
		s.Root.JSON("kms:EnableKey", `{"KeyId": "`+key+`"}`).OK()
		sleep(300)
		q.want("confidential 1 2 3")
		standard.call("ReceiveMessage").OK(number)
	})
}

func TestTopicAcrossAccounts(t *testing.T) {
	play(t, func(s *messagingSite) {
		p := s.topic("a")
		other := p.as(s.Other)
		q := other.inbox("q")
		other.publish("x").Fails(unauthorized)
		other.subscribe("sqs", q.arn).Fails(unauthorized)
		p.as(s.Root.AddUser("nobody")).publish("x").Fails(unauthorized)

		p.subscribe("sqs", q.arn, "RawMessageDelivery", "true").OK("pending confirmation")
		p.publish("early").OK()
		token := s.verify(*q.receive()[0].Body, "SubscriptionConfirmation")["Token"].(string)
		s.topic("b").call("ConfirmSubscription", "Token", token).Fails(badParameter)
		sub := other.call("ConfirmSubscription", "Token", token, "AuthenticateOnUnsubscribe", "true").OK().
			Field("SubscriptionArn")
		s.visit("/?Action=Unsubscribe&SubscriptionArn=" + sub).Fails(unauthorized)
		p.call("AddPermission", "Label", "x", "AWSAccountId.member.1", s.Other.Account, "ActionName.member.1", "Publish").OK()
		other.publish("x").OK()
		q.want("x")
		p.call("RemovePermission", "Label", "x").OK()
		other.publish("x").Fails(unauthorized)
		s.Other.Query("sns:Unsubscribe", "SubscriptionArn", sub).OK()
		p.publish("late").OK()
		q.want("")

		p.set("Policy", allow("sns:Subscribe", p.arn, `"Principal": "*"`,
			`"Condition": {"StringEquals": {"sns:Protocol": "sqs"}}`)).OK()
		other.subscribe("email", "a@example.org").Fails(unauthorized)
		other.subscribe("sqs", q.arn).OK(p.arn)
	})
}

func TestEmailStaysPendingWithoutServer(t *testing.T) {
	play(t, func(s *messagingSite) {
		p := s.topic("a")
		p.subscribe("email", "a@example.org").OK("pending confirmation")
		sleep(1)
		p.call("ListSubscriptionsByTopic").OK("PendingConfirmation")
		s.equal("the pending deliveries", s.rows("delivery"), 0)
		s.ahead.Store(int64(48 * time.Hour))
		s.confirmClock()
		s.restart()
		sleep(1)
		p.call("GetTopicAttributes").OK("SubscriptionsPending</key><value>0<")
	})
}
