package application

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"eucad/api/service/servicetest"
	"eucad/store/cloud"
)

const badValue = "InvalidParameterValue"

func TestQueueSettings(t *testing.T) {
	play(t, func(s *messagingSite) {
		q, fifo := s.queue("a", "DelaySeconds", "5"), s.queue("b.fifo")
		s.equal("the URL", q.url, "http://localhost/"+s.Root.Account+"/a")
		q.attributes().OK(`"DelaySeconds":"5"`, `"VisibilityTimeout":"30"`, `"SqsManagedSseEnabled":"true"`, q.arn)
		q.want("")
		s.equal("whether the messages database exists", s.FrontEnd().Messages.Exists(), false)
		s.queue("a", "DelaySeconds", "05", "VisibilityTimeout", "30")
		sqsCall(s.Root, "CreateQueue", "QueueName", "a", "Attributes", pairs("DelaySeconds", "6")).Fails("QueueAlreadyExists")
		for _, name := range []string{"", "a b", "a.fifo", "a:b", strings.Repeat("a", 81)} {
			sqsCall(s.Root, "CreateQueue", "QueueName", name).Fails(badValue)
		}
		for _, tt := range [][3]string{
			{"DelaySeconds", "901", "InvalidAttributeValue"}, {"Policy", "{", "InvalidAttributeValue"},
			{"FifoQueue", "true", "InvalidAttributeName"}, {"QueueArn", "a", "InvalidAttributeName"},
			{"RedrivePolicy", redrive(fifo, 1), badValue}, {"RedrivePolicy", redrive(q, 1), badValue},
			{"RedrivePolicy", redrive(s.queueOf(s.Other, "c"), 1), badValue}, {"RedrivePolicy", "[]", badValue},
			{"RedriveAllowPolicy", `{"redrivePermission": "byQueue"}`, badValue},
		} {
			q.set(tt[0], tt[1]).Fails(tt[2])
		}
		q.set("KmsMasterKeyId", "k", "SqsManagedSseEnabled", "true").Fails("InvalidAttributeName")
		fifo.set("FifoThroughputLimit", "perMessageGroupId").Fails("InvalidAttributeValue")
		q.call("GetQueueAttributes", "AttributeNames", []string{"Colour"}).Fails("InvalidAttributeName")

		next := sqsCall(s.Root, "ListQueues", "MaxResults", 1).OK(q.url).Field("NextToken")
		sqsCall(s.Root, "ListQueues", "MaxResults", 1, "NextToken", next).OK(`["` + fifo.url + `"]`)
		sqsCall(s.Root, "ListQueues", "QueueNamePrefix", "b").OK(`["` + fifo.url + `"]`)
		q.call("TagQueue", "Tags", pairs("a", "1", "b", "")).OK()
		q.call("UntagQueue", "TagKeys", []string{"a"}).OK()
		q.call("ListQueueTags").OK(`{"b":""}`)
		s.limit("queues", 2)
		sqsCall(s.Root, "CreateQueue", "QueueName", "c").Fails("OverLimit")
		q.call("DeleteQueue").OK()
		sqsCall(s.Root, "GetQueueUrl", "QueueName", "a").Fails("AWS.SimpleQueueService.NonExistentQueue")
	})
}

func TestQueuePolicy(t *testing.T) {
	play(t, func(s *messagingSite) {
		const denied = "AccessDenied"
		q := s.queue("a")
		other := q.as(s.Other)
		other.send("x").Fails(denied)
		sqsCall(s.Other, "ReceiveMessage", "QueueUrl", q.url+"-missing").Fails(denied)
		grant := []any{"Label", "send", "AWSAccountIds", []string{s.Other.Account}, "Actions", []string{"SendMessage"}}
		q.call("AddPermission", grant...).OK()
		q.call("AddPermission", grant...).Fails(badValue, "Already exists")
		other.fill("x")
		other.call("ReceiveMessage").Fails(denied)
		q.as(s.Other.AddUser("nobody")).send("x").Fails(denied)
		s.equal("the sender", q.want("x")[0].Attributes["SenderId"], s.Other.Account)
		q.call("RemovePermission", "Label", "send").OK()
		other.send("x").Fails(denied)

		user := q.as(s.Root.AddUser("blue", allow("sqs:*", q.arn,
			`"Condition": {"StringEquals": {"aws:ResourceTag/team": "blue"}}`)))
		user.send("x").Fails(denied)
		q.call("TagQueue", "Tags", pairs("team", "blue")).OK()
		user.send("x").OK()

		q.set("Policy", servicetest.Policy(`"Effect": "Deny", "Principal": "*", "Action": "*", "Resource": "*"`)).OK()
		q.send("x").Fails(denied)
		user.set("Policy", "").Fails(denied)
		q.set("Policy", allow("sqs:*", q.arn, `"Principal": "*"`)).OK()
		other.call("DeleteQueue").Fails(denied)
		other.want("x")
		s.changeAccount(func(a *cloud.Account) { a.Suspended = true })
		other.send("x").Fails(denied, "suspended")
	})
}

func TestQueueEncryption(t *testing.T) {
	play(t, func(s *messagingSite) {
		key := s.Root.JSON("kms:CreateKey", "{}").OK().Field("Arn")
		q := s.queue("a", "VisibilityTimeout", "0", "KmsDataKeyReusePeriodSeconds", "60")
		q.send("secret-sqs", "MessageAttributes", pairs("secret-name", text("v"))).OK()
		q.set("SqsManagedSseEnabled", "false").OK()
		q.send("in-the-clear").OK()
		q.set("KmsMasterKeyId", "alias/missing").OK()
		q.send("x").Fails("KMS.NotFoundException")
		q.set("KmsMasterKeyId", "alias/aws/sqs").OK()
		user := q.as(s.Root.AddUser("user", allow("sqs:*", "*")))
		user.send("secret-managed").OK()
		q.set("KmsMasterKeyId", key).OK()
		q.send("secret-kms").OK()
		user.send("x").Fails("KMS.AccessDeniedException")
		s.restart()
		s.equal("the unencrypted message is on disk", s.stores("in-the-clear"), true)
		for _, word := range []string{"sqs", "name", "managed", "kms"} {
			s.equal("secret-"+word+" is on disk", s.stores("secret-"+word), false)
		}

		q.want("secret-sqs in-the-clear secret-managed secret-kms")
		for _, m := range user.want("secret-sqs in-the-clear secret-managed") {
			q.delete(m).OK()
		}
		user.call("ReceiveMessage").Fails("KMS.AccessDeniedException")
		s.Root.JSON("kms:DisableKey", `{"KeyId": "`+key+`"}`).OK()
		q.want("secret-kms")
		sleep(60)
		q.call("ReceiveMessage").Fails("KMS.DisabledException")
		q.send("x").Fails("KMS.DisabledException")
		s.Root.JSON("kms:EnableKey", `{"KeyId": "`+key+`"}`).OK()
		q.want("secret-kms")
	})
}

func TestMessagingAccountDeletion(t *testing.T) {
	play(t, func(s *messagingSite) {
		kept := s.queueOf(s.Other, "a.fifo")
		kept.fill("kept")
		s.topic("a.fifo", "FifoTopic", "true").rawInbox("a.fifo").fill("a1 a2")
		s.changeAccount(func(a *cloud.Account) { a.State = cloud.AccountDeleting })
		sleep(120)
		for _, table := range []string{"sqs_backlog", "sqs_message", "sqs_body", "dedup_entry"} {
			s.equal("the rows of "+table, s.rows(table), 1)
		}
		kept.want("kept")
	})
}

func TestQueueMetricsAndUsage(t *testing.T) {
	play(t, func(s *messagingSite) {
		q := s.queue("a", "VisibilityTimeout", "600")
		q.want("")
		q.fill("a bb ccc dddd")
		q.delete(q.want("a bb", "MaxNumberOfMessages", 2)[0]).OK()
		q.send("e", "DelaySeconds", 600).OK()
		sleep(130)
		s.wantSums(q.arn, map[string]int{"NumberOfMessagesSent": 5, "SentMessageSize": 11, "NumberOfMessagesReceived": 2,
			"NumberOfMessagesDeleted": 1, "NumberOfEmptyReceives": 1})
		for name, want := range map[string]int{"NumberOfMessagesDelayed": 1, "AgeOfOldestMessage": 120} {
			_, maximum := s.metric(q.arn, "Approximate"+name)
			s.equal(name, maximum, want)
		}
		w := httptest.NewRecorder()
		s.FrontEnd().Admin().ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/usage", nil))
		s.equal("usage has requests", strings.Contains(w.Body.String(), "sqs-requests"), true)
	})
}
