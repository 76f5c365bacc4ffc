package application

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"
)

func text(s string) object { return object{"DataType": "String", "StringValue": s} }

func redrive(to queue, receives int) string {
	return fmt.Sprintf(`{"deadLetterTargetArn": %q, "maxReceiveCount": "%d"}`, to.arn, receives)
}

func TestMessageContent(t *testing.T) {
	play(t, func(s *messagingSite) {
		q := s.queue("a", "VisibilityTimeout", "0")
		const fooBar = "ae7155c6026991b6d54b11589678bf9c" // AWS's digest of the attribute Foo
		q.send("msg", "MessageAttributes", pairs("Foo", text("Bar"), "b.c",
			object{"DataType": "Binary.gif", "BinaryValue": []byte{0, 255}}),
			"MessageSystemAttributes", pairs("AWSTraceHeader", text("Root=1"))).OK("6e2baaf3b97dbeef01c0043275f9a0e7")
		q.call("ReceiveMessage", "MessageAttributeNames", []string{"Foo"}).OK(fooBar)
		m := q.want("msg", "MessageAttributeNames", []string{"b.*"})[0]
		s.equal("the attributes", []any{len(m.MessageAttributes), m.MessageAttributes["b.c"].BinaryValue,
			m.Attributes["AWSTraceHeader"], m.Attributes["ApproximateReceiveCount"]}, "[1 [0 255] Root=1 2]")
		q.delete(m).OK()

		s.Root.REST("sqs", http.MethodPost, "/"+s.Root.Account+"/a", "Action=SendMessage&MessageBody=%3C%0D%0A%C3%A9&"+
			"MessageAttribute.1.Name=Foo&MessageAttribute.1.Value.DataType=String&MessageAttribute.1.Value.StringValue=Bar").
			OK(fooBar)
		s.Root.Query("sqs:ReceiveMessage", "QueueUrl", q.url, "MessageAttributeName.1", "All").OK("<Body>&lt;&#", fooBar)
		q.delete(q.want("<\r\né")[0]).OK()

		largest := strings.Repeat(`"`, 1<<20)
		q.send(largest).OK()
		q.want(largest)
		q.send(largest + "x").Fails(badValue)
		q.send("").Fails("MissingParameter")
		q.send("\x00").Fails("InvalidMessageContents")
		q.send("x", "MessageDeduplicationId", "1").Fails(badValue)
		for name, value := range (object{"a": text(""), "a..b": text("x"), "AWS.a": text("x"),
			"n": object{"DataType": "Number", "StringValue": "NaN"}}) {
			q.send("x", "MessageAttributes", pairs(name, value)).Fails(badValue, "'"+name+"'")
		}
		entry := func(id, body string) object { return object{"Id": id, "MessageBody": body} }
		for code, entries := range map[string][]object{"EmptyBatchRequest": {}, "InvalidBatchEntryId": {entry(".", "x")},
			"BatchEntryIdsNotDistinct": {entry("a", "x"), entry("a", "x")},
			"BatchRequestTooLong":      {entry("a", largest), entry("b", "x")}} {
			q.call("SendMessageBatch", "Entries", entries).Fails(code)
		}
		q.call("SendMessageBatch", "Entries", []object{entry("a", "\x00"), entry("b", "x")}).OK("InvalidMessageContents")
		q.wantCounts(2, 0, 0)
	})
}

func TestVisibility(t *testing.T) {
	play(t, func(s *messagingSite) {
		q := s.queue("a", "DelaySeconds", "10")
		q.fill("late")
		q.send("now", "DelaySeconds", 0).OK()
		old := q.want("now")[0]
		s.restart()
		q.wantCounts(0, 1, 1)
		sleep(10)
		late := q.want("late")[0]
		sleep(19)
		q.want("")
		q.hide(late, 43200).Fails(badValue, "beyond the limit")
		sleep(1)
		now := q.want("now")[0]
		q.hide(old, 0).Fails(badValue)
		s.queue("b").delete(now).Fails("ReceiptHandleIsInvalid")
		q.call("DeleteMessageBatch", "Entries", []object{{"Id": "a", "ReceiptHandle": now.ReceiptHandle},
			{"Id": "b", "ReceiptHandle": "x"}, {"Id": "c", "ReceiptHandle": now.ReceiptHandle}}).
			OK(`[{"Id":"a"},{"Id":"c"}]`, "ReceiptHandleIsInvalid")
		q.call("ChangeMessageVisibilityBatch", "Entries", []object{{"Id": "a", "ReceiptHandle": late.ReceiptHandle}}).OK()
		q.wantCounts(1, 0, 0)
	})
}

func TestLongPoll(t *testing.T) {
	play(t, func(s *messagingSite) {
		q, fifo := s.queue("a", "ReceiveMessageWaitTimeSeconds", "20", "VisibilityTimeout", "600"), s.queue("b.fifo")
		var polls sync.WaitGroup
		poll := func(q queue, want string, seconds time.Duration, members ...any) {
			polls.Go(func() {
				start := time.Now()
				q.want(want, append(members, "MaxNumberOfMessages", 1)...)
				s.equal("the virtual time of a poll", time.Since(start), seconds*time.Second)
			})
			sleep(0)
		}
		poll(q, "", 20)
		polls.Wait()

		for range 3 {
			poll(q, "x", 1)
		}
		sleep(1)
		q.fill("x x x")
		polls.Wait()

		poll(q, "", 2, "WaitTimeSeconds", 2) // it gets the signal, and leaves before the message is due
		poll(q, "late", 5)
		q.send("late", "DelaySeconds", 5).OK()
		polls.Wait()

		fifo.fill("a1 a2")
		first := fifo.want("a1", "MaxNumberOfMessages", 1)[0]
		poll(fifo, "a2", 3, "WaitTimeSeconds", 20, "ReceiveRequestAttemptId", "1")
		poll(q, "", 4)
		sleep(3)
		fifo.delete(first).OK()
		sleep(1)
		s.FrontEnd().EndPolls()
		polls.Wait()
	})
}

func TestFIFO(t *testing.T) {
	play(t, func(s *messagingSite) {
		q := s.queue("a.fifo")
		q.send("x").Fails("MissingParameter")
		q.send("x", "MessageGroupId", "a", "DelaySeconds", 1).Fails(badValue)
		q.fill("a1 b1 a2 a1 a3 b2")
		first := q.want("a1 a2", "MaxNumberOfMessages", 2, "ReceiveRequestAttemptId", "1")
		s.restart()
		s.equal("the repeated handle", *q.want("a1 a2", "ReceiveRequestAttemptId", "1")[1].ReceiptHandle,
			*first[1].ReceiptHandle)
		q.want("b1 b2", "VisibilityTimeout", 3600)
		q.hide(first[0], 0).OK()
		q.delete(q.want("a1", "ReceiveRequestAttemptId", "1")[0]).OK()
		q.want("")
		sleep(30)
		q.delete(first[1]).Fails(badValue, "expired")
		q.want("a2 a3", "VisibilityTimeout", 3600)

		q.send("a1", "MessageGroupId", "c").OK(*first[0].MessageId, first[0].Attributes["SequenceNumber"])
		q.want("")
		sleep(270)
		q.send("a1", "MessageGroupId", "c").OK()
		q.set("DeduplicationScope", "messageGroup", "ContentBasedDeduplication", "false").OK()
		q.send("x", "MessageGroupId", "d").Fails(badValue)
		for _, body := range []string{"d1", "d2", "e1"} {
			q.send(body, "MessageGroupId", body[:1], "MessageDeduplicationId", "1").OK()
		}
		q.want("a1 d1 e1")
		s.equal("the remembered requests", s.rows("dedup_entry"), 3)
	})
}

func TestMessagingDeadLetters(t *testing.T) {
	play(t, func(s *messagingSite) {
		for _, suffix := range []string{"", ".fifo"} {
			dead := s.queue("dead"+suffix, "VisibilityTimeout", "0", "RedriveAllowPolicy", `{"redrivePermission":"denyAll"}`)
			q, spare := s.queue("a"+suffix, "VisibilityTimeout", "0"), s.queue("spare"+suffix)
			source := []any{"SourceArn", dead.arn, "MaxNumberOfMessagesPerSecond", 1}
			sqsCall(s.Root, "StartMessageMoveTask", source...).Fails(badValue, "Dead Letter Queue")
			q.set("RedrivePolicy", redrive(dead, 2)).Fails(badValue, "RedriveAllowPolicy")
			dead.set("RedriveAllowPolicy", `{"redrivePermission":"byQueue","sourceQueueArns":["`+q.arn+`"]}`).OK()
			q.set("RedrivePolicy", redrive(dead, 2)).OK()
			dead.call("ListDeadLetterSourceQueues").OK(q.url)
			const all = "a1 a2 a3 a4 a5"
			q.fill(all)
			q.want(all)
			id := *q.want(all)[0].MessageId
			q.fill("a6")
			q.delete(q.want("a6", "MaxNumberOfMessages", 1, "VisibilityTimeout", 9)[0]).OK()
			m := dead.want(all)[0]
			s.equal("the dead letter", *m.MessageId+m.Attributes["DeadLetterQueueSourceArn"], id+q.arn)

			sqsCall(s.Root.AddUser("user"+suffix, allow("sqs:*", dead.arn)), "StartMessageMoveTask", source...).
				Fails("AccessDenied", "sqs:SendMessage")
			task := sqsCall(s.Root, "StartMessageMoveTask", source...).OK().Field("TaskHandle")
			sqsCall(s.Root, "StartMessageMoveTask", source...).Fails(badValue, "already")
			sleep(1)
			sqsCall(s.Root, "CancelMessageMoveTask", "TaskHandle", task).OK(`Moved":2`)
			sleep(2)
			sqsCall(s.Root, "StartMessageMoveTask", append(source, "DestinationArn", spare.arn)...).OK()
			spare.want("a3", "WaitTimeSeconds", 5)
			spare.call("DeleteQueue").OK()
			sleep(2)
			sqsCall(s.Root, "StartMessageMoveTask", source...).OK()
			s.restart()
			sleep(3)
			sqsCall(s.Root, "ListMessageMoveTasks", "SourceArn", dead.arn, "MaxResults", 3).
				OK("COMPLETED", "FAILED", "NonExistentQueue", "CANCELLED")
			s.equal("the receives after a move", q.want("a1 a2 a4 a5")[0].Attributes["ApproximateReceiveCount"], 1)
		}
	})
}

func TestMessagesAreDeleted(t *testing.T) {
	play(t, func(s *messagingSite) {
		q := s.queue("a", "MessageRetentionPeriod", "70")
		many := strings.Repeat("x ", 450) // several batches
		q.fill(many)
		q.call("PurgeQueue").OK()
		q.call("PurgeQueue").Fails("PurgeQueueInProgress")
		q.fill("new")
		q.want("new", "WaitTimeSeconds", 1)
		sleep(69)
		q.want("new", "VisibilityTimeout", 0)
		sleep(1)
		q.want("")

		q.fill(many)
		s.limit("queue-bytes", 1000)
		q.send("x").Fails("OverLimit", "queue-bytes")
		q.call("DeleteQueue").OK()
		s.queue("a").want("")
		sleep(60)
		s.equal("the rows of the deleted queue", s.rows("sqs_body")+s.rows("sqs_backlog"), 0)
		q.send("x").OK()
	})
}

func TestClockJumpLosesNoMessage(t *testing.T) {
	play(t, func(s *messagingSite) {
		q := s.queue("a")
		q.fill("x")
		s.ahead.Store(int64(1000 * time.Hour))
		sleep(60)
		q.want("x")
		s.ahead.Store(0)
		q.want("x", "WaitTimeSeconds", 1)
		s.ahead.Store(int64(1000 * time.Hour))
		s.confirmClock()
		q.want("")
	})
}
