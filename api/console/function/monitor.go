package function

import (
	"strings"
	"time"

	"eucad/api/console/chart"
	"eucad/api/console/loggroup"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	logs "eucad/api/logs/wire"
)

const recentLines = 100

func recentLog(r *page.Request) (*ui.Page, error) {
	f, err := get(r)
	if err != nil {
		return nil, err
	}
	group := f.Configuration.LoggingConfig.LogGroup
	out, err := r.Call[logs.FilterLogEventsOutput](
		&logs.FilterLogEventsInput{LogGroupName: group, StartFromHead: new(false), Limit: new(int64(recentLines))})
	if err != nil && !isMissing(err) {
		return tab(r, ui.Failed(err)), nil
	}
	t := ui.Table{Label: "Recent log, newest first", Columns: []string{"Time (UTC)", "Message"}, Empty: ui.Empty{
		Text: "No log yet. Lines appear a few seconds after a call, if the function's role may write to " + *group + "."}}
	for _, e := range out.Events {
		t.Add("", ui.Text(time.UnixMilli(*e.Timestamp).UTC().Format("2006-01-02 15:04:05.000")),
			ui.Mono(strings.TrimSuffix(*e.Message, "\n")))
	}
	s := ui.Box(t.Label, t)
	if err == nil {
		s.Actions = []ui.Action{r.Action("Open the log group", loggroup.Link(*group).URL, "logs:DescribeLogGroups")}
	}
	p := tab(r, s)
	p.Live = true
	return p, nil
}

func metrics(r *page.Request) (*ui.Page, error) {
	if _, err := get(r); err != nil {
		return nil, err
	}
	s := chart.Source{"AWS/Lambda", "FunctionName", r.Value("name")}
	count := func(metric string) chart.Spec {
		return chart.New(metric+" per minute", "", s.Line(metric, metric, "Sum").Per(time.Minute))
	}
	p := tab(r, chart.Section(r, chart.API(r), count("Invocations"), count("Errors"),
		chart.New("Duration in milliseconds", "ms", s.Line("Average", "Duration", "Average"),
			s.Line("Maximum", "Duration", "Maximum")), count("Throttles")))
	p.Live = true
	return p, nil
}
