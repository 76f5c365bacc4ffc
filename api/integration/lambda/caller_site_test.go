package lambda

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"eucad/api/lambda/lambdatest"
	"eucad/api/lambda/wire"
	"eucad/api/messaging"
	"eucad/api/service/servicetest"
	sqs "eucad/api/sqs/wire"
)

type members = map[string]any

// call makes a request to a JSON API.
func (s *site) call(action string, in members) *servicetest.Response {
	return s.Root.JSON(action, messaging.JSON(in))
}

func (s *site) arn(service, resource string) string {
	return "arn:aws:" + service + ":test-1:" + s.Root.Account + ":" + resource
}

// A recorder has the payloads that a function has got.
type recorder struct {
	*site
	arn string

	mu       sync.Mutex
	payloads []string
}

// record creates a function that records its calls, and then runs h unless that is nil.
func (s *site) record(name string, h lambdatest.Handler) *recorder {
	s.attach("AWSLambdaBasicExecutionRole")
	r := &recorder{site: s, arn: s.arn("lambda", "function:"+name)}
	s.run(name, func(c lambdatest.Call) ([]byte, error) {
		r.mu.Lock()
		r.payloads = append(r.payloads, string(c.Payload))
		r.mu.Unlock()
		if h == nil {
			return []byte("null"), nil
		}
		return h(c)
	}, func(in *wire.CreateFunctionInput) { in.Timeout = new(int64(30)) })
	return r
}

// take waits, and returns the payloads since it was last called.
func (r *recorder) take(wait time.Duration) (all []string) {
	time.Sleep(wait)
	r.mu.Lock()
	defer r.mu.Unlock()
	all, r.payloads = r.payloads, nil
	return all
}

// wantCall requires exactly one call soon, whose payload has all the texts.
func (r *recorder) wantCall(texts ...string) {
	r.t.Helper()
	got := r.take(10 * time.Second)
	if len(got) != 1 {
		r.t.Fatalf("calls = %.2000q, want one", got)
	}
	for _, text := range texts {
		if !strings.Contains(got[0], text) {
			r.t.Errorf("the payload lacks %s: %s", text, got[0])
		}
	}
}

func (r *recorder) wantNoCall(wait time.Duration) {
	r.t.Helper()
	if got := r.take(wait); got != nil {
		r.t.Fatalf("calls = %.2000q, want none", got)
	}
}

func (r *recorder) permit(service, sourceARN string) {
	r.send(&wire.AddPermissionInput{FunctionName: &r.arn, StatementId: new(strings.ReplaceAll(service, ".", "-")),
		Action: new("lambda:InvokeFunction"), Principal: new(service + ".amazonaws.com"), SourceArn: &sourceARN}).OK()
}

// addQueue returns the ARN of a new queue to which services may send.
func (s *site) addQueue(name string) string {
	attributes := members{"Policy": servicetest.Policy(`"Effect": "Allow", "Action": "sqs:SendMessage", "Resource": "*",
		"Principal": {"Service": ["events.amazonaws.com", "sns.amazonaws.com", "s3.amazonaws.com"]}`)}
	if strings.HasSuffix(name, ".fifo") {
		attributes["FifoQueue"], attributes["ContentBasedDeduplication"] = "true", "true"
	}
	s.call("sqs:CreateQueue", members{"QueueName": name, "Attributes": attributes}).OK()
	return s.arn("sqs", name)
}

func (s *site) push(queue string, bodies ...string) {
	for some := range slices.Chunk(bodies, 10) {
		var entries []members
		for i, body := range some {
			entry := members{"Id": fmt.Sprint(i), "MessageBody": body}
			if strings.HasSuffix(queue, ".fifo") {
				entry["MessageGroupId"] = body[:1]
			}
			entries = append(entries, entry)
		}
		s.call("sqs:SendMessageBatch", members{"QueueUrl": queue, "Entries": entries}).OK()
	}
}

func (s *site) receive(queue string) *servicetest.Response {
	return s.call("sqs:ReceiveMessage", members{"QueueUrl": queue, "WaitTimeSeconds": 10,
		"MessageAttributeNames": []string{"All"}})
}

// wantBacklog counts a queue's messages, visible or not.
func (s *site) wantBacklog(queue string, want int) {
	s.t.Helper()
	var out sqs.GetQueueAttributesOutput
	s.call("sqs:GetQueueAttributes", members{"QueueUrl": queue, "AttributeNames": []string{"All"}}).Decode(&out)
	var visible, hidden int
	fmt.Sscan(out.Attributes["ApproximateNumberOfMessages"]+" "+out.Attributes["ApproximateNumberOfMessagesNotVisible"],
		&visible, &hidden)
	if visible+hidden != want {
		s.t.Fatalf("%s has %d + %d messages, want %d", queue, visible, hidden, want)
	}
}

// mapQueue returns the UUID of a new mapping.
func (r *recorder) mapQueue(queue string, in wire.CreateEventSourceMappingInput) *string {
	r.attach("AWSLambdaSQSQueueExecutionRole")
	in.FunctionName, in.EventSourceArn = &r.arn, &queue
	return new(r.send(&in).OK().Field("UUID"))
}

func (s *site) addTopic(name string) string {
	return s.Root.Query("sns:CreateTopic", "Name", name).OK().Field("TopicArn")
}

func (s *site) subscribe(topic, protocol, endpoint string, more ...string) *servicetest.Response {
	return s.Root.Query("sns:Subscribe", append(more, "TopicArn", topic, "Protocol", protocol, "Endpoint", endpoint)...)
}

// addRule returns the ARN of a rule with one target, for the events of a source.
func (s *site) addRule(bus, source string, target members) string {
	target["Id"] = "only"
	rule := s.call("events:PutRule", members{"EventBusName": bus, "Name": source,
		"EventPattern": `{"source": ["` + source + `"]}`}).OK().Field("RuleArn")
	s.call("events:PutTargets", members{"EventBusName": bus, "Rule": source, "Targets": []members{target}}).OK()
	return rule
}

func eventsOf(source string) string {
	return `{"Entries": [{"Source": "` + source + `", "DetailType": "order", "Detail": "{\"n\":7}"}]}`
}

func (s *site) notify(bucket, configuration string) *servicetest.Response {
	return s.Root.REST("s3", http.MethodPut, "/"+bucket+"?notification=",
		"<NotificationConfiguration>"+configuration+"</NotificationConfiguration>")
}

func toFunction(arn, filter string) string {
	return "<CloudFunctionConfiguration><CloudFunction>" + arn + "</CloudFunction><Event>s3:ObjectCreated:*</Event>" +
		filter + "</CloudFunctionConfiguration>"
}

type queueRecord struct{ MessageID, Body string }

func recordsOf(payload []byte) []queueRecord {
	var event struct{ Records []queueRecord }
	json.Unmarshal(payload, &event) // a test then misses them
	return event.Records
}

// bodiesOf returns the bodies of each call's messages, joined by spaces.
func bodiesOf(payloads []string) (all []string) {
	for _, payload := range payloads {
		var bodies []string
		for _, r := range recordsOf([]byte(payload)) {
			bodies = append(bodies, r.Body)
		}
		all = append(all, strings.Join(bodies, " "))
	}
	return all
}

func (r *recorder) wantBatches(wait time.Duration, want ...string) {
	r.t.Helper()
	if got := bodiesOf(r.take(wait)); !slices.Equal(got, want) {
		r.t.Fatalf("batches = %.200q, want %.200q", got, want)
	}
}
