package audit

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"eucad/store/base/trouble"
	"eucad/store/cloud"
)

// history returns the events of all pages, the number of pages, and their declared cost.
func history(t *testing.T, trail *Trail, q Lookup) (all []Event, pages int, cost time.Duration) {
	t.Helper()
	q.Spend = func(_ context.Context, d time.Duration) error { cost += d; return nil }
	for {
		page, next, err := trail.History(t.Context(), q)
		if pages++; err != nil || len(page) > q.Limit || pages > 2000 {
			t.Fatalf("page %d has %d events; %v", pages, len(page), err)
		}
		all, q.Start = append(all, page...), next
		if next == (Cursor{}) {
			return all, pages, cost
		}
	}
}

func eventIDs(events []Event) (ids []string) {
	for _, e := range events {
		ids = append(ids, e.ID)
	}
	return ids
}

func TestHistoryHasEachEventOnce(t *testing.T) {
	dir, random := t.TempDir(), rand.New(rand.NewPCG(1, 2))
	pick := func(among ...string) string { return among[random.IntN(len(among))] }
	trail := Open(dir, "r", &trouble.List{})
	trail.others.rotateAt, trail.changes.rotateAt = 20_000, 20_000
	var all []Event
	for n := range 600 {
		e := New(cloud.Call{AccountID: pick("a", "b", ""), Action: pick("CreateTags", "DescribeVolumes", "GetParameter"),
			RequestID: fmt.Sprint("r", n)}, time.Unix(int64(100+n/10+random.IntN(3)), 0))
		e.Error, e.Recipient = pick("", "", "Denied"), pick(e.Recipient, "a")
		e.Category = pick(Management, Management, Data)
		if n%7 == 0 {
			e.Parameters = imitations
		}
		all = append(all, e)
		trail.Add(e)
		trail.Flush()
	}
	from, to := time.Unix(110, 5), time.Unix(120, 5)
	for name, tt := range map[string]struct {
		q    Lookup
		want func(*Event) bool
	}{
		"all":         {Lookup{}, func(*Event) bool { return true }},
		"name":        {Lookup{Name: "CreateTags"}, func(e *Event) bool { return e.Name == "CreateTags" }},
		"changes":     {Lookup{ReadOnly: new(false)}, func(e *Event) bool { return !e.ReadOnly }},
		"no listings": {Lookup{NoListings: true}, func(e *Event) bool { return e.Name != "DescribeVolumes" }},
		"time":        {Lookup{From: from, To: to}, func(e *Event) bool { return e.Time.After(from) && e.Time.Before(to) }},
	} {
		want := eventIDs(slices.DeleteFunc(slices.Clone(all), func(e Event) bool {
			return !e.inHistoryOf("a") || !tt.want(&e)
		}))
		slices.Sort(want)
		for limit, trail := range map[int]*Trail{1: trail, 50: Open(dir, "r", &trouble.List{})} {
			tt.q.Account, tt.q.Limit = "a", limit
			events, _, _ := history(t, trail, tt.q)
			if got := slices.Sorted(slices.Values(eventIDs(events))); len(got) == 0 || !slices.Equal(got, want) {
				t.Errorf("%s, in pages of %d: got %v, want %v", name, limit, got, want)
			}
			if !slices.IsSortedFunc(events, func(a, b Event) int { return b.Time.Compare(a.Time) }) {
				t.Errorf("%s, in pages of %d: the newest is not first", name, limit)
			}
		}
	}
}

func TestHistoryBoundsItsWork(t *testing.T) {
	trail := Open(t.TempDir(), "r", &trouble.List{})
	trail.Add(New(cloud.Call{AccountID: "b", Action: "CreateVpc", RequestID: "own"}, time.Unix(1, 0)))
	for n := range maxExamined + 1 {
		e := call("GetBucketPolicy", n+1)
		e.Recipient, e.Error = "b", "AccessDenied"
		trail.Add(e)
	}
	events, _, cost := history(t, trail, Lookup{Account: "b", Limit: 50})
	if len(events) != 1 || cost > recordBatch*recordCost {
		t.Errorf("among another account's records, %d events cost %v, want 1 event and 1 batch", len(events), cost)
	}
	events, pages, _ := history(t, trail, Lookup{Account: "a", Limit: 50, Text: `"r1"`,
		Match: func(e *Event) bool { return e.ID == "r1" }})
	if len(events) != 1 || pages != 2 {
		t.Errorf("the oldest record: got %d events in %d pages, want 1 in 2", len(events), pages)
	}
	spent := errors.New("over budget")
	_, _, err := trail.History(t.Context(), Lookup{Account: "a", Limit: 1,
		Spend: func(context.Context, time.Duration) error { return spent }})
	if !errors.Is(err, spent) {
		t.Errorf("without a budget: %v", err)
	}
}

func TestHistoryPrefersOriginalToRecovered(t *testing.T) {
	trail := Open(t.TempDir(), "r", &trouble.List{})
	trail.changes.rotateAt = 1
	recovered, original := call("CreateVpc", 10), call("CreateVpc", 10)
	original.Agent, original.Time = "aws-cli", original.Time.Add(time.Second)
	for _, e := range []Event{original, recovered, call("DeleteVpc", 12)} {
		trail.Add(e)
		trail.Flush()
	}
	events, _, _ := history(t, trail, Lookup{Account: "a", Limit: 1})
	if len(events) != 2 || events[1].Agent != "aws-cli" {
		t.Errorf("got %+v, want DeleteVpc and the original CreateVpc", events)
	}
}

func TestHistoryKeepsSecrets(t *testing.T) {
	const secret = "SECRET"
	operators := func(name string) Event {
		e := NewCloudEvent(name, "a", map[string]string{"id": "i-1", "to": secret}, time.Unix(1, 0))
		e.Who.User, e.Who.ID, e.From, e.Agent, e.FromConsole = secret, secret, secret, secret, secret
		return e
	}
	foreign := func(who Identity, code string) Event {
		e := call("PutBucketPolicy", 1)
		e.Who, e.Error, e.Resources = who, code, []Resource{{"arn:aws:iam::b:role/" + secret}}
		return e
	}
	denied, login, failed := call("CreateVpc", 1), call("ConsoleLogin", 1), operators("StopInstance")
	denied.Error, denied.Message, failed.Error = "AccessDenied", secret, "OperationNotPermitted"
	login.From, login.Agent, login.Additional = secret, secret, map[string]string{"Operator": "Yes", "Rule": secret}
	user := Identity{Type: "IAMUser", Account: "b", User: secret, ARN: secret, Key: secret}
	for name, tt := range map[string]struct {
		e    Event
		want int
	}{
		"denial":                      {denied, 1},
		"operator's login":            {login, 1},
		"operator's stop":             {operators("StopInstance"), 1},
		"operator's migration":        {operators("MigrateInstance"), 0},
		"operator's failure":          {failed, 0},
		"another account's call":      {foreign(user, ""), 1},
		"another account's attempt":   {foreign(user, "AccessDenied"), 0},
		"forged call":                 {foreign(Identity{Type: unknown, Key: secret}, "SignatureDoesNotMatch"), 0},
		"call that a policy allows":   {foreign(Identity{Type: unknown, Key: secret}, ""), 1},
		"verified web identity fails": {foreign(Identity{Type: "WebIdentityUser"}, "AccessDenied"), 1},
	} {
		trail := Open(t.TempDir(), "r", &trouble.List{})
		trail.Add(tt.e)
		events, _, _ := history(t, trail, Lookup{Account: "a", Limit: 9})
		if text, _ := json.Marshal(events); len(events) != tt.want || strings.Contains(string(text), secret) {
			t.Errorf("%s: got %s, want %d events without secrets", name, text, tt.want)
		}
		if events, _, _ := history(t, trail, Lookup{Account: "c", Limit: 9}); events != nil {
			t.Errorf("%s: a third account gets %+v", name, events)
		}
	}
}
