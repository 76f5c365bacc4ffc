package integration

import (
	"net/http"
	"testing"

	"eucad/api/console/consoletest"
)

func TestSecrets(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	b := s.Login(s.Root)
	p := b.Get("/secrets").Has("No secrets yet").Click("Create secret").
		Fill("Name", "no spaces").Fill("Value", "hunter1").Press("Create").Refused("Name", "").Lacks("hunter").
		Fill("Name", "shop/../db").Fill("Value", "hunter1").Fill("Description", consoletest.Hostile).Press("Create").
		Click("Edit").Lacks("hunter").Fill("Value", "hunter2").Press("Save").
		Click("Edit").Press("Save").Has(consoletest.Hostile).Lacks("hunter")
	p.Press("Show AWSCURRENT").Has("hunter2")
	p.Press("Show AWSPREVIOUS").Has("hunter1")
	p.Click("Add tag").Fill("Key", "team").Fill("Value", "blue").Press("Save").Has("team blue")
	b.Crawl("/secrets")
	b.Get(p.URL).Click("Delete tag").Press("Delete").Has("No tags")
	s.Login(s.ReadOnlyUser()).Get(p.URL).Disabled("Edit", "Delete", "Add tag", "Show AWSCURRENT")
	s.Login(s.Other).Get(p.URL).Is(http.StatusNotFound)
	p.Click("Delete").Press("Delete").Has("Scheduled for deletion").
		Press("Cancel deletion").Press("Show AWSCURRENT").Has("hunter2")
}
