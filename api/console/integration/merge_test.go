package integration

import (
	"net/http"
	"testing"

	"eucad/api/console/consoletest"
)

func TestTwoUsersEditOneResource(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	one, other := s.Login(s.Root), s.Login(s.Root)
	parameter := one.Get("/parameters/create").Fill("Name", "p").Fill("Value", "a\nb").Press("Create").URL
	edit := func(b *consoletest.Browser) *consoletest.Page { return b.Get(parameter).Click("Edit") }
	stored := func(want ...string) {
		t.Helper()
		s.Login(s.Root).Get(parameter).Has(want...)
	}

	form := edit(one)
	edit(other).Fill("Value", "theirs").Press("Save")
	form.Fill("Description", "mine").Press("Save").Has("Saved version 3")
	if got := one.Get(parameter).Has("mine").Text("pre"); got != "theirs" {
		t.Errorf("value = %q, want theirs", got)
	}

	form = edit(one)
	edit(other).Fill("Description", "their words").Press("Save")
	form = form.Fill("Description", "my words").Press("Save").Is(http.StatusUnprocessableEntity).
		Has("Nothing was saved", "Description is now: their words")
	stored("their words")
	edit(other).Fill("Value", "later").Press("Save")
	if got := form.Press("Save").Has("Saved version 6", "my words").Text("pre"); got != "later" {
		t.Errorf("value = %q, want later", got)
	}

	form = edit(one)
	edit(other).Fill("Description", "same").Press("Save")
	form.Fill("Description", "same").Press("Save").Has("Saved version")
}

func TestEditKeepsAQueuesNewSubscription(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	one, other := s.Login(s.Root), s.Login(s.Root)
	form := one.Get("/queues/create").Fill("Name", "jobs").Press("Create").Click("Edit")
	topic := other.Get("/topics/create").Fill("Name", "news").Press("Create")
	policy := `{"Statement":[{"Sid":"FromNews","Effect":"Allow","Principal":{"Service":"sns.amazonaws.com"},` +
		`"Action":"sqs:SendMessage","Resource":"*"}]}`
	other.Get(form.URL).Fill("Access policy", policy).Press("Save").Has("FromNews")
	form.Fill("Visibility timeout in seconds", "77").Press("Save").Has("77", "FromNews")

	topic.Click("Edit").Fill("Display name", "News").Fill("Access policy", "{").Press("Save").
		Is(http.StatusUnprocessableEntity).Has("These changes were saved before the error: Display name")
}
