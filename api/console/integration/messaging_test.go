package integration

import (
	"net/http"
	"strings"
	"testing"

	"eucad/api/console/consoletest"
)

func TestQueues(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	b := s.Login(s.Root)
	dead := b.Get("/queues").Has("No queues yet").Click("Create queue").
		Fill("Name", "no spaces").Press("Create").Refused("Name", "").Fill("Name", "dead").Press("Create")
	p := b.Get("/queues/create").Fill("Name", "jobs").Press("Create").Click("Edit").
		Fill("Delay in seconds", "901").Press("Save").Refused("Delay in seconds", "").Fill("Delay in seconds", "0").
		Fill("Dead-letter queue", "arn:aws:sqs:test-1:"+s.Root.Account+":dead").Fill("Maximum receives", "1").Press("Save").
		Click("Send message").Fill("Message", consoletest.Hostile).Press("Send").Has("Available 1")
	p.Click("Add tag").Fill("Key", "team").Fill("Value", "blue").Press("Save").Has("team blue")
	for range 2 {
		s.Root.JSON("sqs:ReceiveMessage", `{"QueueUrl": "jobs", "VisibilityTimeout": 0}`).OK()
	}
	received := dead.Click("Receive messages").Press("Receive").Has(consoletest.Hostile)
	b.Get(dead.URL).Click("Start redrive").Press("Start").Has("0 of 1").Press("Cancel redrive").Has("cancelled")
	received.Click("Delete message").Press("Delete").Has("Available 0 In flight 0")
	b.Get("/queues/create").Fill("Name", "dead").Press("Create").Refused("Name", "already exists")
	if !strings.Contains(b.Get("/queues").HTML(), `hx-trigger="every`) {
		t.Error("the list of queues does not update its counts")
	}

	for _, body := range []string{"first body", "second body", "third body"} {
		dead.Click("Send message").Fill("Message", body).Press("Send")
	}
	received = dead.Click("Receive messages").Press("Receive")
	b.Get(received.URL).Has("first body", "second body", "third body") // as the browser's Back does
	s.Login(s.Root).Get(received.URL).Lacks("second body")
	left := received.Click("Delete message").Press("Delete").Has("Deleted the message")
	if got := strings.Count(left.Text("main"), " body"); got != 2 {
		t.Errorf("%d messages are left in view, want 2", got)
	}
	b.Crawl("/queues")
	b.Get("/search?q=job").Has("jobs")
	s.Login(s.ReadOnlyUser()).Get(p.URL).Disabled("Edit", "Delete", "Purge", "Send message")
	s.Login(s.Other).Get(p.URL).Is(http.StatusNotFound)
	p.Click("Send message").Fill("Message", "x").Press("Send").Click("Purge").Press("Purge").Has("Available 0").
		Click("Delete").Press("Delete").Lacks("jobs")
}

func TestTopics(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	b := s.Login(s.Root)
	b.Get("/queues/create").Fill("Name", "inbox.fifo").Press("Create")
	p := b.Get("/topics").Has("No topics yet").Click("Create topic").Fill("Name", "news.fifo").Press("Create").
		Click("Edit").Fill("Display name", "Shop").Press("Save").Has("Shop").
		Click("Subscribe").Fill("Endpoint", "x").Press("Subscribe").Refused("Endpoint", "").
		Fill("Endpoint", "arn:aws:sqs:test-1:"+s.Root.Account+":inbox.fifo").Press("Subscribe").Has("Confirmed").
		Click("Settings").Fill("Filter policy", `{"a": {"b": [1]}}`).Press("Save").Refused("Filter policy", "").
		Fill("Filter on", "MessageBody").Press("Save")
	p.Click("Publish message").Fill("Subject", "Hello").Fill("Message", `{"a": {"b": 1}}`).Fill("Group ID", "g").
		Fill("Deduplication ID", "1").Press("Publish")
	s.Root.JSON("sqs:ReceiveMessage", `{"QueueUrl": "inbox.fifo", "WaitTimeSeconds": 20}`).OK("Hello")
	p.Click("Add tag").Fill("Key", "team").Press("Save").Click("Delete tag").Press("Delete").Has("No tags")
	b.Get("/topics/create").Fill("Name", "news.fifo").Press("Create").Refused("Name", "already exists")
	p.Click("Subscribe").Fill("Endpoint", "arn:aws:sqs:test-1:"+s.Root.Account+":inbox.fifo").Press("Subscribe").
		Has("was already subscribed")
	s.Root.JSON("sqs:DeleteQueue", `{"QueueUrl": "inbox.fifo"}`).OK()
	b.Get(p.URL).Has("inbox.fifo sqs Queue deleted").Lacks("Confirmed")
	b.Crawl("/topics")
	s.Login(s.Other).Get(p.URL).Is(http.StatusNotFound)
	p.Click("Unsubscribe").Press("Unsubscribe").Has("Nobody gets").Click("Delete").Press("Delete").Has("No topics yet")
}
