// Package volume has the console's pages for EBS volumes.
package volume

import (
	"cmp"

	"eucad/api/console/cache"
	"eucad/api/console/lookup"
	"eucad/api/console/owner"
	"eucad/api/console/page"
	"eucad/api/console/tag"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
)

// Register adds the pages.
func Register(o page.Router) {
	o.Page("/volumes", list)
	o.Page("/volumes/{id}", owner.EC2.Mark(detail))
	o.Form("/volumes/create", createForm, create)
	o.Form("/volumes/attach", attachForm, attach)
	o.Form("/volumes/delete", owner.EC2.Mark(deleteForm), remove)
	o.Form("/volumes/{id}/detach", owner.EC2.Mark(detachForm), detach)
	o.Form("/volumes/{id}/grow", owner.EC2.Mark(growForm), grow)
	o.Form("/volumes/{id}/type", owner.EC2.Mark(typeForm), changeType)
	o.Form("/volumes/{id}/termination", owner.EC2.Mark(terminationForm), changeTermination)
}

var parent = ui.Link("Volumes", "/volumes")

func get(r *page.Request, id string) (*wire.Volume, error) {
	volumes, err := lookup.Volumes(r, wire.DescribeVolumesInput{VolumeIds: []string{id}})
	if err != nil || len(volumes) == 0 {
		return nil, cmp.Or(err, page.ErrNotFound)
	}
	return &volumes[0], nil
}

func named(v *wire.Volume) ui.Value { return ui.Named(*v.VolumeId, tag.Name(v.Tags)) }

func size(v *wire.Volume) ui.Value { return ui.Bytes(*v.Size << 30) }

func list(r *page.Request) (*ui.Page, error) {
	create := r.Action("Create volume", "/volumes/create", "ec2:CreateVolume")
	t := ui.Table{Label: "Volumes",
		Columns: []string{"Volume", "State", "Size", "Type", "Zone", "Attached to", "Created"},
		Bulk:    []ui.Action{r.Action("Delete", "/volumes/delete", "ec2:DeleteVolume").As(ui.Danger)},
		Empty: ui.Empty{Text: "No volumes yet. A volume is a disk that you can attach to an instance.",
			Actions: []ui.Action{create}}}
	t, _, err := r.Paged(t, page.Listing{Watch: cache.Watch{Rows: "volume", Uses: []string{"instance"}},
		Filters: []string{"State", "Zone"}, Read: func(rows *page.Rows) error { return readRows(r, rows) }})
	if err != nil {
		return nil, err
	}
	var visible []string
	for _, row := range t.Rows {
		visible = append(visible, row.ID)
	}
	checks := lookup.VolumeChecks(r, visible...)
	for _, row := range t.Rows {
		row.Cells[1] = checks.State(row.ID, row.Cells[1].Text)
	}
	return &ui.Page{Title: "Volumes", Live: true, Body: []ui.Component{t},
		Actions: []ui.Action{r.Action("Attach", "/volumes/attach", "ec2:AttachVolume"), create.As(ui.Primary)}}, nil
}

func readRows(r *page.Request, rows *page.Rows) error {
	volumes, err := lookup.Volumes(r, wire.DescribeVolumesInput{Filters: lookup.Only("volume-id", rows.IDs)})
	names := lookup.InstanceNames(r, lookup.AttachedTo(volumes...)...)
	for _, v := range volumes {
		var instances []ui.Value
		for _, a := range v.Attachments {
			link := ui.Named(*a.InstanceId, names[*a.InstanceId])
			link.Note, link.Keywords = *a.Device, *a.InstanceId
			instances = append(instances, link)
		}
		rows.Add(*v.VolumeId, named(&v), ui.State(*v.State), size(&v), ui.Text(*v.VolumeType),
			ui.Text(*v.AvailabilityZone), ui.List(instances...), ui.Time(*v.CreateTime))
		rows.Uses(lookup.AttachedTo(v)...)
	}
	return err
}

func detail(r *page.Request) (*ui.Page, error) {
	id := r.PathValue("id")
	v, err := get(r, id)
	if err != nil {
		return nil, err
	}
	var d ui.Details
	d.Add("ID", ui.Mono(id))
	d.Add("Size", size(v))
	d.Add("Type", ui.Text(*v.VolumeType))
	if v.Iops != nil {
		d.Add("IOPS", ui.Number(*v.Iops))
	}
	if v.Throughput != nil {
		d.Add("Throughput", ui.Textf("%d MiB/s", *v.Throughput))
	}
	d.Add("Zone", ui.Text(*v.AvailabilityZone))
	d.Add("Encrypted", ui.YesNo(*v.Encrypted))
	if v.KmsKeyId != nil {
		d.Add("KMS key", ui.Mono(*v.KmsKeyId))
	}
	d.Add("Source snapshot", lookup.Link(r, query.Val(v.SnapshotId)))
	d.Add("Created", ui.Time(*v.CreateTime))
	checks := lookup.VolumeChecks(r, id)
	p := &ui.Page{Title: cmp.Or(tag.Name(v.Tags), id), Parent: parent, Status: checks.State(id, *v.State), Live: true,
		Body: []ui.Component{checks.Notice(id), ui.Box("Details", d), attachments(r, v), charts(r, id),
			snapshots(r, id), tag.Section(r, id, v.Tags)},
		Actions: []ui.Action{
			r.Action("Take snapshot", page.URL("/snapshots/create", "volume", id), "ec2:CreateSnapshot"),
			r.Action("Grow", ui.Resource(id).URL+"/grow", "ec2:ModifyVolume"),
			r.Action("Change type", ui.Resource(id).URL+"/type", "ec2:ModifyVolume"),
			r.Action("Delete", page.URL("/volumes/delete", "id", id), "ec2:DeleteVolume").As(ui.Danger),
		}}
	if len(v.Attachments) == 0 || *v.MultiAttachEnabled {
		attach := r.Action("Attach", page.URL("/volumes/attach", "volume", id), "ec2:AttachVolume")
		p.Actions = append([]ui.Action{attach.As(ui.Primary)}, p.Actions...)
	}
	return p, nil
}

func attachments(r *page.Request, v *wire.Volume) ui.Section {
	t := ui.Table{Label: "Attachments", Columns: []string{"Instance", "Device", "State", "Deleted with the instance", ""},
		Empty: ui.Empty{Text: "Not attached. Attach it to an instance in " + *v.AvailabilityZone + " to use it."}}
	names := lookup.InstanceNames(r, lookup.AttachedTo(*v)...)
	for _, a := range v.Attachments {
		detach := page.URL(ui.Resource(*v.VolumeId).URL+"/detach", "instance", *a.InstanceId)
		t.Add("", ui.Named(*a.InstanceId, names[*a.InstanceId]), ui.Mono(*a.Device), ui.State(*a.State),
			ui.YesNo(*a.DeleteOnTermination),
			ui.Buttons(lookup.FateAction(r, *v.VolumeId, *a.InstanceId), r.Action("Detach", detach, "ec2:DetachVolume")))
	}
	return ui.Box("Attachments", t)
}

func snapshots(r *page.Request, id string) ui.Section {
	found, err := lookup.Snapshots(r, wire.DescribeSnapshotsInput{Filters: lookup.Filters("volume-id", id)})
	if err != nil {
		return ui.Box("Snapshots", ui.Failed(err))
	}
	t := ui.Table{Label: "Snapshots", Columns: []string{"Snapshot", "State", "Started"},
		Empty: ui.Empty{Text: "No snapshots. Take one to keep a copy of the volume as it is now."}}
	for _, s := range found {
		t.Add("", ui.Named(*s.SnapshotId, tag.Name(s.Tags)), ui.State(*s.State), ui.Time(*s.StartTime))
	}
	return ui.Box("Snapshots", t)
}
