// Package snapshot has the console's pages for EBS snapshots.
package snapshot

import (
	"cmp"
	"strconv"
	"strings"

	"eucad/api/console/cache"
	"eucad/api/console/history"
	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/sharing"
	"eucad/api/console/tag"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/api/service"
)

// Register adds the pages.
func Register(o page.Router) {
	o.Page("/snapshots", list)
	o.Page("/snapshots/{id}", history.Linked(detail))
	o.Form("/snapshots/create", createForm, create)
	o.Form("/snapshots/delete", deleteForm, remove)
	shares.Register(o)
}

var parent = ui.Link("Snapshots", "/snapshots")

var shares = sharing.Kind{Path: parent.URL, Action: "ec2:ModifySnapshotAttribute", Accounts: sharedWith,
	Input:  sharingInput,
	Effect: "Others can then create volumes from the snapshot, and read all its data."}

func sharingInput(id string, c sharing.Change) any {
	return &wire.ModifySnapshotAttributeInput{SnapshotId: &id, Attribute: new("createVolumePermission"),
		OperationType: &c.Operation,
		UserIds:       c.Accounts, GroupNames: c.Groups}
}

func sharedWith(r *page.Request, id string) (accounts []string, err error) {
	out, err := r.Call[wire.DescribeSnapshotAttributeOutput](
		&wire.DescribeSnapshotAttributeInput{SnapshotId: &id, Attribute: new("createVolumePermission")})
	if err != nil {
		return nil, err
	}
	for _, p := range out.CreateVolumePermissions {
		accounts = append(accounts, cmp.Or(query.Val(p.UserId), sharing.Everyone))
	}
	return accounts, nil
}

func named(s *wire.Snapshot) ui.Value { return ui.Named(*s.SnapshotId, tag.Name(s.Tags)) }

func progress(s *wire.Snapshot) ui.Value {
	percent, _ := strconv.ParseFloat(strings.TrimSuffix(*s.Progress, "%"), 64)
	return ui.Progress(percent, 100, *s.Progress)
}

// source shows the volume of a snapshot. v is nil if that is gone.
func source(s *wire.Snapshot, v *wire.Volume, names lookup.Names) ui.Value {
	switch {
	case v != nil:
		return names.Volume(v)
	case *s.VolumeId == lookup.NoVolume:
		return ui.Value{}
	}
	return ui.Mono(*s.VolumeId)
}

// rollback returns a button if the snapshot's volume v, which may be nil, is an instance's root volume.
func rollback(r *page.Request, s *wire.Snapshot, v *wire.Volume) []ui.Action {
	if v == nil || len(v.Attachments) == 0 || *s.State != "completed" {
		return nil
	}
	i, err := lookup.Instance(r, *v.Attachments[0].InstanceId)
	if err != nil || lookup.RootVolume(i) != *v.VolumeId {
		return nil
	}
	form := page.URL(ui.Resource(*i.InstanceId).URL+"/rollback", "snapshot", *s.SnapshotId)
	return []ui.Action{r.Action("Roll back root volume", form, "ec2:CreateReplaceRootVolumeTask")}
}

func list(r *page.Request) (*ui.Page, error) {
	create := r.Action("Take snapshot", "/snapshots/create", "ec2:CreateSnapshot")
	t := ui.Table{Label: "Snapshots",
		Columns: []string{"Snapshot", "State", "Source volume", "Size", "Description", "Started"},
		Bulk:    []ui.Action{r.Action("Delete", "/snapshots/delete", "ec2:DeleteSnapshot").As(ui.Danger)},
		Empty: ui.Empty{Text: "No snapshots yet. A snapshot is a copy of a volume, from which you can create new volumes.",
			Actions: []ui.Action{create}}}
	t, _, err := r.Paged(t, page.Listing{Watch: cache.Watch{Rows: "snapshot", Uses: []string{"volume", "instance"}},
		Filters: []string{"State"}, Read: func(rows *page.Rows) error { return readRows(r, rows) }})
	return &ui.Page{Title: "Snapshots", Live: true, Body: []ui.Component{t},
		Actions: []ui.Action{create.As(ui.Primary)}}, err
}

func readRows(r *page.Request, rows *page.Rows) error {
	snapshots, err := lookup.Snapshots(r,
		wire.DescribeSnapshotsInput{Filters: lookup.Only("snapshot-id", rows.IDs), OwnerIds: []string{"self"}})
	byID := lookup.SourceVolumes(r, snapshots)
	var instances []string
	for _, v := range byID {
		instances = append(instances, lookup.AttachedTo(*v)...)
	}
	names := lookup.InstanceNames(r, instances...)
	for _, s := range snapshots {
		state, v := ui.State(*s.State), byID[*s.VolumeId]
		if *s.State == "pending" {
			state.Note = *s.Progress
		}
		rows.Add(*s.SnapshotId, named(&s), state, source(&s, v, names), ui.Bytes(*s.VolumeSize<<30),
			ui.Text(query.Val(s.Description)), ui.Time(*s.StartTime))
		rows.Uses(append(lookup.AttachedTo(query.Val(v)), *s.VolumeId)...)
	}
	return err
}

func detail(r *page.Request) (*ui.Page, error) {
	id := r.PathValue("id")
	found, err := lookup.Snapshots(r, wire.DescribeSnapshotsInput{SnapshotIds: []string{id}})
	if err != nil || len(found) == 0 {
		return nil, cmp.Or(err, page.ErrNotFound)
	}
	s := &found[0]
	var d ui.Details
	d.Add("ID", ui.Mono(id))
	d.Add("Description", ui.Text(query.Val(s.Description)))
	d.Add("Progress", progress(s))
	d.Add("Size", ui.Bytes(*s.VolumeSize<<30))
	volume := lookup.SourceVolume(r, s)
	d.Add("Source volume", source(s, volume, lookup.InstanceNames(r, lookup.AttachedTo(query.Val(volume))...)))
	d.Add("Encrypted", ui.YesNo(*s.Encrypted))
	d.Add("Owner", ui.Mono(*s.OwnerId))
	d.Add("Started", ui.Time(*s.StartTime))
	locks, _ := r.Call[wire.DescribeLockedSnapshotsOutput](
		&wire.DescribeLockedSnapshotsInput{SnapshotIds: []string{id}}) // it needs a permission of its own
	for _, l := range query.Val(locks).Snapshots {
		d.Add("Lock", ui.Text(*l.LockState))
		d.Add("Locked until", ui.Time(*l.LockExpiresOn))
	}
	p := &ui.Page{Title: cmp.Or(tag.Name(s.Tags), id), Parent: parent, Status: ui.State(*s.State), Live: true,
		Actions: []ui.Action{
			r.Action("Create volume", page.URL("/volumes/create", "snapshot", id), "ec2:CreateVolume").As(ui.Primary)}}
	p.Actions = append(p.Actions, rollback(r, s, volume)...)
	if s.StateMessage != nil {
		p.Body = append(p.Body, ui.Notice{Tone: ui.Bad, Text: *s.StateMessage})
	}
	p.Body = append(p.Body, ui.Box("Details", d))
	if *s.OwnerId == r.Session.Viewer.Account {
		p.Body = append(p.Body, shares.Section(r, id))
		p.Actions = append(p.Actions,
			r.Action("Delete", page.URL("/snapshots/delete", "id", id), "ec2:DeleteSnapshot").As(ui.Danger))
	}
	p.Body = append(p.Body, tag.Section(r, id, s.Tags))
	return p, nil
}

func createForm(r *page.Request) (*ui.Page, error) {
	id := r.Value("volume")
	in := wire.DescribeVolumesInput{VolumeIds: []string{id}}
	if id == "" {
		in = wire.DescribeVolumesInput{MaxResults: lookup.ChoicesPage()}
	}
	volumes, err := lookup.Volumes(r, in)
	if err != nil {
		return nil, err
	}
	p := &ui.Page{Title: "Take snapshot", Parent: parent}
	if id != "" {
		p.Parent = ui.Resource(id)
	}
	names := lookup.InstanceNames(r, lookup.AttachedTo(volumes...)...)
	volume := ui.Field{Name: "VolumeId", Label: "Volume", Type: ui.Select, More: len(volumes) > lookup.MaxChoices}
	for _, v := range volumes {
		label := tag.Label(*v.VolumeId, v.Tags) + ", " + ui.Bytes(*v.Size<<30).Text
		if attachment := names.Attachment(&v); attachment != "" {
			label = attachment + ": " + label
		}
		if *v.State != "deleting" {
			volume.Options = append(volume.Options, ui.Option{Value: *v.VolumeId, Label: label})
		}
	}
	if volume.Options == nil && !volume.More {
		p.Body = []ui.Component{ui.Empty{Text: "There is no volume to take a snapshot of.",
			Actions: []ui.Action{r.Action("Create volume", "/volumes/create", "ec2:CreateVolume")}}}
		return p, nil
	}
	p.Intro = "The volume can stay in use. The snapshot has what the instance has written to it so far."
	p.Form = &ui.Form{Submit: "Take snapshot", Permission: "ec2:CreateSnapshot", Fields: []ui.Field{volume,
		{Name: "Name", Label: "Name", Causes: []string{"tag"}}, {Name: "Description", Label: "Description"}}}
	return p, nil
}

func create(r *page.Request) (page.Outcome, error) {
	out, err := r.Call[wire.CreateSnapshotOutput](&wire.CreateSnapshotInput{VolumeId: r.Optional("VolumeId"),
		Description: r.Optional("Description"), TagSpecifications: tag.Named("snapshot", r.Value("Name"))})
	if err != nil {
		return page.Outcome{}, err
	}
	return page.Done(ui.Resource(*out.SnapshotId).URL, "Started the snapshot %s.", *out.SnapshotId), nil
}

func deleteForm(r *page.Request) (*ui.Page, error) {
	ids, err := r.IDs()
	if err != nil {
		return nil, err
	}
	snapshots, err := lookup.Snapshots(r, wire.DescribeSnapshotsInput{SnapshotIds: ids})
	if err != nil {
		return nil, err
	}
	return ui.Confirmation{Verb: "Delete", What: "snapshots", Parent: parent, Permission: "ec2:DeleteSnapshot",
		Effect: "Volumes that were created from them keep their data.", Items: service.Convert(snapshots, named),
		Body: []ui.Component{users(r, ids)}}.Page(), nil
}

// users says which images keep these snapshots from being deleted.
func users(r *page.Request, ids []string) ui.Component {
	images, err := lookup.Images(r, wire.DescribeImagesInput{Owners: []string{"self"}, IncludeDisabled: new(true),
		Filters: lookup.Only("block-device-mapping.snapshot-id", ids)})
	switch {
	case err != nil:
		return ui.Failed(err)
	case len(images) == 0:
		return ui.Paragraph("No image of this account uses them.")
	}
	n := ui.Notice{Tone: ui.Warning,
		Title: "A snapshot cannot be deleted while an image uses it. Deregister these first:"}
	for _, m := range images {
		n.Items = append(n.Items, ui.Named(*m.ImageId, *m.Name))
	}
	return n
}

func remove(r *page.Request) (page.Outcome, error) {
	return r.Each(parent.URL, "Deleted",
		func(id string) error { return r.Exec(&wire.DeleteSnapshotInput{SnapshotId: &id}) })
}
