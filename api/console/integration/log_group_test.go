package integration

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"eucad/api/console/consoletest"
)

func TestLogGroups(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	b := s.Login(s.Root)
	p := b.Get("/log-groups").Has("No log groups yet").Click("Create log group").
		Fill("Name", "no spaces").Press("Create").Refused("Name", "").
		Fill("Name", "/app/../web#1").Fill("Retention", "7").Press("Create").Has("7 days").
		Click("Edit").Fill("KMS key ARN", "none").Press("Save").Refused("KMS key ARN", "").
		Fill("KMS key ARN", "").Fill("Retention", "0").Press("Save").Has("Never expire").
		Click("Add metric filter").Fill("Name", "errors").Fill("Namespace", "App").Fill("Metric", "Errors").
		Fill("Filter pattern", "{").Press("Add").Refused("Filter pattern", "").
		Fill("Filter pattern", "ERROR").Press("Add").Has("errors ERROR").
		Click("Add tag").Fill("Key", "team").Fill("Value", "blue").Press("Save").Has("team blue")

	const stream = `"logGroupName": "/app/../web#1", "logStreamName": "i-1"`
	now := time.Now().UnixMilli()
	event := func(text string) string { return fmt.Sprintf(`{"timestamp": %d, "message": %q}`, now, text) }
	s.Root.JSON("logs:CreateLogStream", "{"+stream+"}").OK()
	s.Root.JSON("logs:PutLogEvents", "{"+stream+`, "logEvents": [`+event("booting")+
		strings.Repeat(","+event(consoletest.Hostile), 100)+"]}").OK()
	events := b.Get(p.URL).Click("i-1").Has(consoletest.Hostile).Lacks("booting")
	events.Click("Older events").Has("booting").Lacks(consoletest.Hostile)
	b.Get(events.URL + "&pattern=boot").Has("booting").Lacks(consoletest.Hostile)
	b.Get(events.URL + "&until=2020-01-01T00:00").Has("No events match")
	b.Crawl("/log-groups")

	s.Login(s.ReadOnlyUser()).Get(p.URL).Disabled("Edit", "Delete", "Delete stream", "Add metric filter")
	s.Login(s.Other).Get(p.URL).Is(http.StatusNotFound)
	b.Get(p.URL).Click("Delete stream").Press("Delete").Has("No streams").
		Click("Delete filter").Press("Delete").Has("No metric filters").
		Click("Delete").Press("Delete").Has("No log groups yet")
}
