package loggroup

import (
	"time"

	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/logs/wire"
)

const eventsPerPage = 100

func events(r *page.Request) (*ui.Page, error) {
	name, stream, pattern, until := r.Value("name"), r.FormValue("stream"), r.Value("pattern"), r.Value("until")
	p := &ui.Page{Title: "Events", Parent: Link(name), Body: []ui.Component{
		ui.Filter{Path: "/log-groups/events", Submit: "Filter", Fields: []ui.Field{
			{Name: "name", Type: ui.Hidden, Value: name},
			{Name: "pattern", Label: "Filter pattern", Value: pattern, Placeholder: "ERROR"},
			{Name: "stream", Label: "Stream", Value: stream},
			{Name: "until", Label: "Until (UTC)", Type: ui.DateTime, Value: until}}}}}
	in := &wire.FilterLogEventsInput{LogGroupName: &name, FilterPattern: &pattern, StartFromHead: new(false),
		Limit: new(int64(eventsPerPage)), NextToken: r.Optional("token")}
	if stream != "" {
		in.LogStreamNames = []string{stream}
	}
	if t, err := time.Parse("2006-01-02T15:04", until); err == nil {
		in.EndTime = new(t.UnixMilli())
	}
	out, err := r.Call[wire.FilterLogEventsOutput](in)
	if err != nil {
		p.Body = append(p.Body, ui.Failed(err))
		return p, nil
	}
	t := ui.Table{Label: "Events, newest first", Columns: []string{"Time (UTC)", "Stream", "Message"},
		Empty: ui.Empty{Text: "No events match."}}
	for _, e := range out.Events {
		t.Add("", ui.Text(time.UnixMilli(*e.Timestamp).UTC().Format("2006-01-02 15:04:05.000")),
			streamLink(r, *e.LogStreamName), ui.Mono(*e.Message))
	}
	if out.NextToken != nil {
		t.Empty.Text = "No events match so far. Older ones have not been searched."
		p.Actions = []ui.Action{r.Action("Older events",
			url(r, "events", "pattern", pattern, "stream", stream, "until", until, "token", *out.NextToken), "")}
	}
	p.Body = append(p.Body, t)
	return p, nil
}
