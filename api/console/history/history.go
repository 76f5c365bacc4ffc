// Package history shows CloudTrail's event history: who has changed what in the account.
package history

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"time"

	"eucad/api/cloudtrail/wire"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store/cloud"
	"eucad/store/cloud/audit"
)

var home = ui.Link("Event history", "/event-history")

// Register adds the pages.
func Register(o page.Router) {
	o.Page(home.URL, list)
	o.Page(home.URL+"/{id}", detail)
}

// Offer adds a button for a resource's events to its page, unless that is a form or the user may not look them up.
func Offer(r *page.Request, p *ui.Page, resource string) {
	if resource != "" && p.Form == nil && r.May("cloudtrail:LookupEvents") {
		p.Actions = append(p.Actions, ui.Action{Label: home.Text, URL: resourceURL(resource)})
	}
}

// Linked is Offer for a page whose URL has the resource's ID or name.
func Linked(build page.Builder) page.Builder {
	return func(r *page.Request) (*ui.Page, error) {
		p, err := build(r)
		if err == nil {
			Offer(r, p, cmp.Or(r.PathValue("id"), r.PathValue("name"), r.FormValue("name")))
		}
		return p, err
	}
}

func resourceURL(name string) string { return page.URL(home.URL, "by", "ResourceName", "value", name) }

// These choices of the filter need no value.
const changes, everything = "changes", "all"

var choices = []ui.Option{{Value: changes, Label: "Changes"}, {Value: everything, Label: "Changes and reads"},
	{Value: "ResourceName", Label: "By resource ID or name"}, {Value: "ResourceType", Label: "By resource type"},
	{Value: "Username", Label: "By user name"}, {Value: "AccessKeyId", Label: "By access key"},
	{Value: "EventName", Label: "By event name"}, {Value: "EventSource", Label: "By event source"},
	{Value: "EventId", Label: "By event ID"}}

func attribute(key, value string) []wire.LookupAttribute {
	return []wire.LookupAttribute{{AttributeKey: &key, AttributeValue: &value}}
}

func list(r *page.Request) (*ui.Page, error) {
	by, value, from, to := cmp.Or(r.Value("by"), changes), r.Value("value"), r.Value("from"), r.Value("to")
	p := &ui.Page{Title: home.Text, Body: []ui.Component{ui.Filter{Path: home.URL, Submit: "Search", Fields: []ui.Field{
		{Name: "by", Label: "Show", Type: ui.Select, Options: choices, Value: by},
		{Name: "value", Label: "Exact value", Value: value},
		{Name: "from", Label: "From (UTC)", Type: ui.DateTime, Value: from},
		{Name: "to", Label: "Until (UTC)", Type: ui.DateTime, Value: to}}}}}
	in, err := input(by, value, from, to)
	var out *wire.LookupEventsOutput
	if err == nil {
		in.NextToken = service.Optional(r.Value("token"))
		out, err = r.Call[wire.LookupEventsOutput](in)
	}
	if err != nil {
		p.Body = append(p.Body, ui.Failed(err))
		return p, nil
	}
	t := ui.Table{Label: "Events, newest first", Columns: []string{"Time", "Event", "Resource", "User", "Result"},
		Empty: ui.Empty{Text: "No events match."}}
	for i := range out.Events {
		e := &out.Events[i]
		record, err := recordOf(e)
		if err != nil {
			return nil, err
		}
		t.Add("", exactTime(record.Time), ui.Link(cmp.Or(record.Name, "Unknown"), home.URL+"/"+record.ID),
			mainResource(e, value), user(e, record), Result(record))
	}
	if out.NextToken != nil {
		t.Empty.Text = "No events match so far. Older ones have not been searched."
		p.Actions = []ui.Action{{Label: "Older events",
			URL: page.URL(home.URL, "by", by, "value", value, "from", from, "to", to, "token", *out.NextToken)}}
	}
	p.Body = append(p.Body, t)
	return p, nil
}

// input returns the lookup for the fields of the filter.
func input(by, value, from, to string) (*wire.LookupEventsInput, error) {
	in := &wire.LookupEventsInput{}
	switch {
	case (by == changes || by == everything) != (value == ""):
		return nil, cloud.Faultf("ValidationException", "To search, choose an attribute under Show, and give its value.")
	case by == changes:
		in.LookupAttributes = attribute("ReadOnly", "false")
	case by != everything:
		in.LookupAttributes = attribute(by, value)
	}
	start, badStart := minute(from, 0)
	end, badEnd := minute(to, 59*time.Second)
	in.StartTime, in.EndTime = start, end
	return in, cmp.Or(badStart, badEnd)
}

// minute returns a moment within the minute in a ui.DateTime field, or nil if that is empty.
func minute(text string, offset time.Duration) (*time.Time, error) {
	if text == "" {
		return nil, nil
	}
	t, err := time.Parse("2006-01-02T15:04", text)
	if err != nil {
		return nil, cloud.Faultf("ValidationException", "%q is no time of the form 2030-01-31T23:59.", cloud.Clip(text))
	}
	return new(t.Add(offset)), nil
}

func detail(r *page.Request) (*ui.Page, error) {
	out, err := r.Call[wire.LookupEventsOutput](&wire.LookupEventsInput{
		LookupAttributes: attribute("EventId", r.PathValue("id"))})
	if err != nil {
		return nil, err
	}
	if len(out.Events) == 0 {
		return nil, page.ErrNotFound
	}
	e := &out.Events[0]
	record, err := recordOf(e)
	if err != nil {
		return nil, err
	}
	var text bytes.Buffer
	if err := json.Indent(&text, []byte(*e.CloudTrailEvent), "", "  "); err != nil {
		return nil, err
	}
	var resources []ui.Value
	for _, x := range e.Resources {
		resources = append(resources, ui.Value{Text: *x.ResourceName, Mono: true, URL: resourceURL(*x.ResourceName),
			Note: query.Val(x.ResourceType)})
	}
	var d ui.Details
	d.Add("Time", exactTime(record.Time))
	d.Add("User", user(e, record))
	d.Add("Access key", ui.Mono(record.Who.Key))
	d.Add("From", ui.Mono(record.From))
	d.Add("Event source", ui.Text(record.Source))
	d.Add("Resources", ui.List(resources...))
	return &ui.Page{Title: cmp.Or(record.Name, "Unknown"), Parent: home, Status: Result(record),
		Body: []ui.Component{ui.Box("Details", d), ui.Code{Label: "Record", Text: text.String()}}}, nil
}

func recordOf(e *wire.Event) (*audit.Event, error) {
	record := &audit.Event{}
	return record, json.Unmarshal([]byte(query.Val(e.CloudTrailEvent)), record)
}

func user(e *wire.Event, record *audit.Event) ui.Value {
	switch who := &record.Who; {
	case record.ByOperator():
		return ui.Text("The cloud's operator")
	case e.Username == nil: // a service, or another account
		return ui.Value{Text: who.Type, Note: who.Account}
	case who.Session != nil && who.Session.Issuer != nil:
		return ui.Value{Text: *e.Username, Note: who.Session.Issuer.User}
	}
	return ui.Text(*e.Username)
}

// mainResource names one of an event's resources: the one that was searched for, if it is among them.
func mainResource(e *wire.Event, searched string) (v ui.Value) {
	for i, x := range e.Resources {
		if i == 0 || *x.ResourceName == searched {
			v = ui.Mono(*x.ResourceName)
		}
	}
	if len(e.Resources) > 1 {
		v.Note = fmt.Sprintf("and %d more", len(e.Resources)-1)
	}
	return v
}

func exactTime(t time.Time) ui.Value { return ui.Text(t.UTC().Format(time.DateTime) + " UTC") }

// Result returns the badge that says whether a call has succeeded.
func Result(e *audit.Event) ui.Value {
	if e.Error != "" {
		return ui.Badge(e.Error, ui.Bad)
	}
	return ui.Badge("OK", ui.Good)
}
