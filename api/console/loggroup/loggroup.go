// Package loggroup has the console's pages for CloudWatch Logs.
//
// A group's name is in the query of its URLs, because as a path it could have segments such as "..".
package loggroup

import (
	"maps"
	"slices"
	"time"

	"eucad/api/console/cache"
	"eucad/api/console/kms"
	"eucad/api/console/owner"
	"eucad/api/console/page"
	"eucad/api/console/tagform"
	"eucad/api/console/ui"
	"eucad/api/logs/wire"
	"eucad/api/query"
	"eucad/api/service"
)

// Register adds the pages.
func Register(o page.Router) {
	owned := owner.Of("AWS::Logs::LogGroup")
	o.Page("/log-groups", list)
	o.Page("/log-groups/detail", owned.Mark(detail))
	o.Page("/log-groups/events", events)
	o.Form("/log-groups/create", createForm, create)
	o.Form("/log-groups/edit", owned.Mark(editForm), edit)
	o.Form("/log-groups/delete", owned.Mark(deleteForm), remove)
	o.Form("/log-groups/delete-stream", deleteStreamForm, deleteStream)
	o.Form("/log-groups/create-filter", filterForm, createFilter)
	o.Form("/log-groups/edit-filter", editFilterForm, editFilter)
	o.Form("/log-groups/delete-filter", deleteFilterForm, deleteFilter)
	tagEditor.Register(o)
}

var parent = ui.Link("Log groups", "/log-groups")

const maxListed = 1000

var tagEditor = tagform.Editor{
	Path: "/log-groups", Link: Link, AddAction: "logs:TagResource", RemoveAction: "logs:UntagResource",
	AddInput: func(name string, t tagform.Tag) any {
		return &wire.TagResourceInput{ResourceArn: &name, Tags: map[string]string{t.Key: t.Value}}
	},
	RemoveInput: func(name, key string) any {
		return &wire.UntagResourceInput{ResourceArn: &name, TagKeys: []string{key}}
	},
	Read: readTags,
}

// Link returns a link to a group.
func Link(name string) ui.Value { return ui.Link(name, page.URL("/log-groups/detail", "name", name)) }

// url returns that of another page about the same group.
func url(r *page.Request, path string, pairs ...string) string {
	return page.URL("/log-groups/"+path, append(pairs, "name", r.Value("name"))...)
}

func moment(millis *int64) ui.Value {
	if millis == nil {
		return ui.Value{}
	}
	return ui.Time(time.UnixMilli(*millis))
}

func retention(days int64) ui.Value {
	v := ui.Textf("%d days", days)
	switch v.Order = float64(days); days {
	case 0:
		v.Text = "Never expire"
	case 1:
		v.Text = "1 day"
	}
	return v
}

func stored(g *wire.LogGroup) ui.Value {
	if g.StoredBytes == nil {
		return ui.Value{}
	}
	return ui.Bytes(*g.StoredBytes)
}

// collect returns the first groups that a request selects, and whether there are more.
func collect(r *page.Request, in wire.DescribeLogGroupsInput) ([]wire.LogGroup, bool, error) {
	return r.First(maxListed, &in, func(out *wire.DescribeLogGroupsOutput) []wire.LogGroup { return out.LogGroups })
}

// updateStored reads the sizes of the visible groups, which no change of the store's tables announces.
func updateStored(r *page.Request, rows []ui.Row) {
	if len(rows) == 0 {
		return
	}
	names := service.Convert(rows, func(row *ui.Row) string { return row.ID })
	groups, _, _ := collect(r, wire.DescribeLogGroupsInput{LogGroupIdentifiers: names}) // or they keep the last ones
	for _, g := range groups {
		if at := slices.Index(names, *g.LogGroupName); at >= 0 {
			rows[at].Cells[2] = stored(&g)
		}
	}
}

func first(r *page.Request) ([]wire.LogGroup, bool, error) {
	return page.FirstItems(r, page.Collection[wire.LogGroup]{Name: "first log groups", Table: "logs_group",
		Key: func(x *wire.LogGroup) (id, order string) { return *x.LogGroupArn, "" },
		List: func([]string) ([]wire.LogGroup, error) {
			return page.OrMore(collect(r, wire.DescribeLogGroupsInput{}))
		}})
}

func list(r *page.Request) (*ui.Page, error) {
	create := r.Action("Create log group", "/log-groups/create", "logs:CreateLogGroup")
	t := ui.Table{Label: "Log groups", Columns: []string{"Name", "Retention", "Stored", "Created"},
		Empty: ui.Empty{Text: "No log groups yet. Create one to collect your programs' logs.", Actions: []ui.Action{create}}}
	read := func(rows *page.Rows) error {
		groups, more, err := first(r)
		if rows.Search != "" || rows.Volatile {
			groups, more, err = collect(r, wire.DescribeLogGroupsInput{LogGroupNamePattern: service.Optional(rows.Search)})
		}
		for _, g := range groups {
			rows.Add(*g.LogGroupName, Link(*g.LogGroupName), retention(query.Val(g.RetentionInDays)), stored(&g),
				moment(g.CreationTime))
		}
		rows.More = more
		return err
	}
	t, listed, err := r.Paged(t, page.Listing{Read: read,
		Watch:    cache.Tables("logs_group"),
		Volatile: []string{"Stored"}})
	if err != nil {
		return nil, err
	}
	updateStored(r, t.Rows)
	p := &ui.Page{Title: "Log groups", Live: !listed.More, Body: []ui.Component{t},
		Actions: []ui.Action{create.As(ui.Primary)}}
	if listed.More {
		p.Intro = "These are the first 1,000. Search for a part of a name to find others."
	}
	return p, nil
}

func describe(r *page.Request) (*wire.LogGroup, error) {
	name := r.Value("name")
	found, _, err := collect(r, wire.DescribeLogGroupsInput{LogGroupIdentifiers: []string{name}})
	if err != nil {
		return nil, err
	}
	if len(found) == 0 {
		return nil, page.ErrNotFound
	}
	return &found[0], nil
}

func detail(r *page.Request) (*ui.Page, error) {
	g, err := describe(r)
	if err != nil {
		return nil, err
	}
	var d ui.Details
	d.Add("Retention", retention(query.Val(g.RetentionInDays)))
	d.Add("Stored", stored(g))
	d.Add("Deletion protection", ui.YesNo(*g.DeletionProtectionEnabled))
	if g.KmsKeyId != nil {
		d.Add("KMS key", kms.Link(*g.KmsKeyId))
	}
	d.Add("Created", moment(g.CreationTime))
	d.Add("ARN", ui.Mono(*g.LogGroupArn))
	name := *g.LogGroupName
	tags, err := readTags(r, name)
	createStream := ui.Code{Label: "Create a stream with", // a group's name cannot have a quote
		Text: "aws logs create-log-stream --log-group-name='" + name + "' --log-stream-name NAME"}
	return &ui.Page{Title: name, Parent: parent,
		Body: []ui.Component{ui.Box("Details", d), ui.Box("Latest streams", streams(r, name), createStream),
			filters(r, name),
			tagEditor.Section(r, name, tags, err)},
		Actions: []ui.Action{r.Action("View events", url(r, "events"), "logs:FilterLogEvents").As(ui.Primary),
			r.Action("Edit", url(r, "edit"), "logs:PutRetentionPolicy"),
			r.Action("Delete", url(r, "delete"), "logs:DeleteLogGroup").As(ui.Danger)}}, nil
}

func readTags(r *page.Request, name string) (tags []tagform.Tag, _ error) {
	out, err := r.Call[wire.ListTagsForResourceOutput](&wire.ListTagsForResourceInput{ResourceArn: &name})
	for _, key := range slices.Sorted(maps.Keys(out.Tags)) {
		tags = append(tags, tagform.Tag{Key: key, Value: out.Tags[key]})
	}
	return tags, err
}

func streams(r *page.Request, group string) ui.Component {
	out, err := r.Call[wire.DescribeLogStreamsOutput](
		&wire.DescribeLogStreamsInput{LogGroupName: &group, OrderBy: new("LastEventTime"), Descending: new(true)})
	if err != nil {
		return ui.Failed(err)
	}
	t := ui.Table{Label: "Streams", Columns: []string{"Name", "Last event", ""}, Empty: ui.Empty{Text: "No streams yet."}}
	for _, s := range out.LogStreams {
		name := *s.LogStreamName
		t.Add("", streamLink(r, name), moment(s.LastEventTimestamp),
			ui.Buttons(r.Action("Delete stream", url(r, "delete-stream", "stream", name), "logs:DeleteLogStream")))
	}
	return t
}

func streamLink(r *page.Request, name string) ui.Value {
	return ui.Link(name, url(r, "events", "stream", name))
}
