package access

import (
	"encoding/base64"
	"maps"
)

// addMessaging adds a queue with a message, and a topic with a subscription.
func (f *fixture) addMessaging() {
	queue := "arn:aws:sqs:test-1:" + f.Root.Account + ":target"
	f.values["QueueUrl"] = f.Root.Query("sqs:CreateQueue", "QueueName", "target", "Tag.1.Key", "note",
		"Tag.1.Value", marker).OK().Field("QueueUrl")
	f.Root.Query("sqs:SendMessage", "QueueUrl", queue, "MessageBody", marker).OK()
	f.values["SourceArn"], f.values["TaskHandle"] = queue, base64.StdEncoding.EncodeToString([]byte(queue+" 1"))
	topic := f.Root.Query("sns:CreateTopic", "Name", "target", "Tags.member.1.Key", "note",
		"Tags.member.1.Value", marker).OK().Field("TopicArn")
	f.values["TopicArn"] = topic
	f.values["SubscriptionArn"] = f.Root.Query("sns:Subscribe", "TopicArn", topic, "Protocol", "sqs",
		"Endpoint", queue+marker).OK().Field("SubscriptionArn")
}

// forSNS returns a fixture whose ResourceArn is the topic.
func (f fixture) forSNS() *fixture {
	f.values = maps.Clone(f.values)
	f.values["ResourceArn"] = f.values["TopicArn"]
	return &f
}
