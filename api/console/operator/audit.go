package operator

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"eucad/api/admin"
	"eucad/api/console/history"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/store/cloud"
	"eucad/store/cloud/audit"
)

var auditLink = ui.Link("Audit trail", "/operator/audit")

// maxEvents bounds the results of one search.
const maxEvents = 1000

func (p pages) auditSearch(r *page.Request) (*ui.Page, error) {
	fields, err := p.reportFields(r)
	if err != nil {
		return nil, err
	}
	accounts := p.accountLinks(r)
	filter := ui.Filter{Path: auditLink.URL, Submit: "Search", Fields: append(fields,
		ui.Field{Name: "action", Label: "Action", Placeholder: "Delete*"},
		ui.Field{Name: "text", Label: "Text", Placeholder: "ID, address or access key"},
		ui.Field{Name: "failed", Label: "Only failed calls", Type: ui.Checkbox},
		ui.Field{Name: "changes", Label: "Only changes", Type: ui.Checkbox},
		ui.Field{Name: "page-reads", Label: "Include the console's reads", Type: ui.Checkbox})}
	params := readFilter(r, &filter)
	if !params.Has("page-reads") && !params.Has("action") && !params.Has("failed") {
		params.Set("page-reads", "false")
	}
	params.Set("last", strconv.Itoa(maxEvents))
	out := &ui.Page{Title: auditLink.Text, Body: []ui.Component{filter}}
	var found admin.Calls
	if err := p.get(r, "/audit?"+params.Encode(), &found); err != nil {
		out.Body = refused(filter, err)
		return out, nil
	}
	if found.Lost > 0 {
		out.Body = append(out.Body, ui.Notice{Tone: ui.Bad,
			Text:    count(found.Lost, "call") + " could not be written to the audit trail.",
			Actions: []ui.Action{{Label: "See the cause", URL: findingsURL}}})
	}
	if len(found.Records) == maxEvents {
		out.Body = append(out.Body, ui.Notice{Tone: ui.Neutral,
			Text: fmt.Sprintf("These are the latest %d matches. Narrow the search to see older ones.", maxEvents)})
	}
	t := ui.Table{Label: "Calls", Columns: []string{"Time", "Action", "Resource", "Caller", "From", "Result"},
		Empty: ui.Empty{Text: "No calls match. Widen the search."}}
	for _, e := range slices.Backward(found.Records) {
		action := ui.Text(e.Name)
		if e.ID != "" && e.Name != "" {
			action.URL = page.URL(auditLink.URL+path(e.ID), "time", e.Time.UTC().Format(time.RFC3339))
		}
		t.Add("", exactTime(e.Time), action, subject(&e), caller(&e, accounts), ui.Mono(e.From), history.Result(&e))
	}
	out.Body = append(out.Body, r.List(t))
	return out, nil
}

// subject names what a call was about: the resources that it has changed, or else those in its parameters.
func subject(e *audit.Event) ui.Value {
	var names []string
	for _, r := range e.Resources {
		name := r.ARN[strings.LastIndex(r.ARN, ":")+1:]
		if kind, id, _ := strings.Cut(name, "/"); cloud.ResourceType(id) == kind { // EC2's IDs say their type
			name = id
		}
		names = append(names, name)
	}
	if names == nil {
		names = namedInParameters(e.Parameters)
	}
	if names == nil {
		return ui.Value{}
	}
	// RunInstances also changes volumes and interfaces, but its name says what it is about.
	main := slices.IndexFunc(names, func(name string) bool {
		kind := strings.ReplaceAll(cloud.ResourceType(name), "-", "")
		return kind != "" && strings.Contains(strings.ToLower(e.Name), kind)
	})
	v := resource(names[max(main, 0)], "")
	if v.Keywords = strings.Join(names, " "); len(names) > 1 {
		v.Note = fmt.Sprintf("and %d more", len(names)-1)
	}
	return v
}

func namedInParameters(parameters map[string]string) (names []string) {
	if key := parameters["key"]; key != "" {
		return []string{parameters["bucketName"] + "/" + key}
	}
	for _, key := range slices.Sorted(maps.Keys(parameters)) {
		member := strings.ToLower(strings.TrimRight(key, ".0123456789"))
		identifies := strings.HasSuffix(member, "id") || strings.HasSuffix(member, "name") ||
			strings.HasSuffix(member, "arn")
		if identifies && !strings.Contains(member, ".") && parameters[key] != "" { // not Filter.1.Name
			names = append(names, parameters[key])
		}
	}
	return names
}

func caller(e *audit.Event, accounts *accountLinks) ui.Value {
	if e.Who.Account == "" {
		return noted(ui.Text(e.Who.Type), e.Who.User+e.Who.Key)
	}
	return noted(accounts.to(e.Who.Account), cmp.Or(e.Who.Principal(), strings.ToLower(e.Who.Type)))
}

func (p pages) auditEvent(r *page.Request) (*ui.Page, error) {
	id := r.PathValue("id")
	params := page.Params("request", id, "last", strconv.Itoa(maxEvents))
	// The time spares the search all other files.
	if at, err := time.Parse(time.RFC3339, r.Value("time")); err == nil {
		params.Set("from", at.UTC().Format(time.DateTime))
		params.Set("to", at.UTC().Add(time.Second).Format(time.DateTime))
	}
	var found admin.Calls
	if err := p.get(r, "/audit?"+params.Encode(), &found); err != nil {
		return nil, err
	}
	i := slices.IndexFunc(found.Records, func(e audit.Event) bool { return e.ID == id })
	if i < 0 {
		return nil, page.ErrNotFound
	}
	accounts := p.accountLinks(r)
	e := &found.Records[i]
	var record strings.Builder
	encoder := json.NewEncoder(&record)
	encoder.SetEscapeHTML(false) // the template escapes it
	encoder.SetIndent("", "  ")
	if err := encoder.Encode(e); err != nil {
		return nil, err
	}
	return &ui.Page{Title: e.Name, Parent: auditLink, Status: history.Result(e), Body: []ui.Component{
		ui.Box("Details", eventDetails(e, accounts)),
		ui.Code{Label: "Record", Text: record.String()},
	}}, nil
}

func eventDetails(e *audit.Event, accounts *accountLinks) (d ui.Details) {
	d.Add("Time", exactTime(e.Time))
	d.Add("Caller", caller(e, accounts))
	if e.Who.Account == "" && e.FromConsole != "" && e.Who.ID != "" {
		d.Add("Session", ui.Value{Text: e.Who.ID, Mono: true, URL: page.URL(auditLink.URL, "text", e.Who.ID)})
	}
	d.Add("Resource", subject(e))
	d.Add("From", ui.Mono(e.From))
	d.Add("Service", ui.Text(e.Source))
	d.Add("Request ID", ui.Mono(e.RequestID))
	d.Add("User agent", ui.Text(e.Agent))
	if e.Message != "" {
		d.Add("Error", ui.Text(e.Message))
	}
	return d
}
