package database

import (
	"fmt"
	"slices"
	"time"

	"eucad/api/console/chart"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/query"
	"eucad/api/rds/wire"
)

type metric struct {
	name, title, unit string
	scale             float64
}

var metrics = []metric{
	{"CPUUtilization", "CPU", "%", 1},
	{"DatabaseConnections", "Connections", "", 1},
	{"FreeableMemory", "Free memory in MiB", "MiB", 1 << 20},
	{"FreeStorageSpace", "Free storage in GiB", "GiB", 1 << 30},
	{"ReadIOPS", "Reads per second", "", 1},
	{"WriteIOPS", "Writes per second", "", 1},
}

// load has a line for each of a cluster's members.
func load(r *page.Request, d *database) *ui.Page {
	if len(d.instances) == 0 {
		return d.tab(d.problems()...)
	}
	shown := slices.Clip(metrics)
	if d.source != "" {
		shown = append(shown, metric{"ReplicaLag", "Replica lag in seconds", "s", 1})
	} else if kindOfEngine(d.engine) == Cluster {
		shown = append(shown, metric{"AuroraReplicaLag", "Replica lag in milliseconds", "ms", 1})
	}
	var specs []chart.Spec
	for _, m := range shown {
		var lines []chart.Line
		for n := range d.instances {
			name := *d.instances[n].DBInstanceIdentifier
			lines = append(lines,
				chart.Source{"AWS/RDS", "DBInstanceIdentifier", name}.Line(name, m.name, "Average").In(m.scale))
		}
		specs = append(specs, chart.New(m.title, m.unit, lines...))
	}
	return d.tab(chart.Section(r, chart.API(r), specs...))
}

const (
	eventMinutes = 14 * 24 * 60 // as long as RDS keeps them
	logLines     = 500
)

// events includes those of a cluster's members.
func events(r *page.Request, d *database) *ui.Page {
	read := func(sourceType, name string) ([]wire.Event, error) {
		return r.All(&wire.DescribeEventsInput{SourceType: &sourceType, SourceIdentifier: &name,
			Duration: new(int64(eventMinutes))}, func(out *wire.DescribeEventsOutput) []wire.Event { return out.Events })
	}
	var all, some []wire.Event
	var err error
	if d.kind == Cluster {
		all, err = read("db-cluster", d.name)
	}
	for n := 0; n < len(d.instances) && err == nil; n++ {
		some, err = read("db-instance", *d.instances[n].DBInstanceIdentifier)
		all = append(all, some...)
	}
	if err != nil {
		return d.tab(ui.Failed(err))
	}
	slices.Reverse(all)
	ui.SortFunc(all, func(a, b wire.Event) int { return b.Date.Compare(*a.Date) })
	t := ui.Table{Label: "Events", Columns: []string{"Time", "Source", "Message"},
		Empty: ui.Empty{Text: "No events in the last 14 days."}}
	for _, e := range all {
		t.Add("", exactTime(*e.Date), ui.Text(query.Val(e.SourceIdentifier)), ui.Text(query.Val(e.Message)))
	}
	return d.tab(r.List(t))
}

// logFiles is not live, because each listing asks a guest.
func logFiles(r *page.Request, d *database) *ui.Page {
	p := d.tab()
	p.Live = false
	for n := range d.instances {
		name := d.instances[n].DBInstanceIdentifier
		files, err := r.All(&wire.DescribeDBLogFilesInput{DBInstanceIdentifier: name},
			func(out *wire.DescribeDBLogFilesOutput) []wire.DescribeDBLogFilesDetails {
				return out.DescribeDBLogFiles
			})
		t := ui.Table{Label: "Log files of " + *name, Columns: []string{"File", "Size", "Last written"},
			Empty: ui.Empty{Text: "No log files."}}
		for _, f := range files {
			t.Add("", ui.Link(*f.LogFileName, Instance.url("log", "name", *name, "file", *f.LogFileName)),
				ui.Bytes(query.Val(f.Size)), exactTime(time.UnixMilli(query.Val(f.LastWritten))))
		}
		if err != nil {
			p.Body = append(p.Body, ui.Box(t.Label, ui.Failed(err)))
		} else {
			p.Body = append(p.Body, ui.Box(t.Label, t))
		}
	}
	return p
}

func logFile(r *page.Request) (*ui.Page, error) {
	name, file := r.Value("name"), r.Value("file")
	out, err := r.Call[wire.DownloadDBLogFilePortionOutput](&wire.DownloadDBLogFilePortionInput{
		DBInstanceIdentifier: &name, LogFileName: &file, NumberOfLines: new(int64(logLines))})
	return &ui.Page{Title: file, Parent: ui.Link(name, Instance.url("logs", "name", name)),
		Actions: []ui.Action{{Label: "Refresh", URL: Instance.url("log", "name", name, "file", file)}},
		Body: []ui.Component{
			ui.Code{Label: fmt.Sprintf("The last %d lines", logLines), Text: query.Val(out.LogFileData)}}}, err
}
