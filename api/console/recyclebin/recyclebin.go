// Package recyclebin has the console's pages for the Recycle Bin: its entries, and the retention rules.
package recyclebin

import (
	"cmp"
	"slices"
	"time"

	"eucad/api/console/cache"
	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store/cloud"
)

const (
	root = "/recycle-bin"

	// maxFilterValues is EC2's limit for one request.
	maxFilterValues = 200

	binTag = "aws:recycle-bin:"
)

var tabs = []ui.Value{ui.Link("Deleted resources", root), rulesLink}

// Register adds the pages.
func Register(o page.Router) {
	o.Page(root, list)
	o.Action(root+"/restore", restore)
	registerRules(o)
}

var typeNames = map[string]string{"volume": "Volume", "snapshot": "Snapshot", "image": "Image"}

// restoreCall returns the action that restores a resource, and its input.
func restoreCall(id string) (action string, in any) {
	switch cloud.ResourceType(id) {
	case "snapshot":
		return "ec2:RestoreSnapshotFromRecycleBin", &wire.RestoreSnapshotFromRecycleBinInput{SnapshotId: &id}
	case "image":
		return "ec2:RestoreImageFromRecycleBin", &wire.RestoreImageFromRecycleBinInput{ImageId: &id}
	}
	return "ec2:RestoreVolumeFromRecycleBin", &wire.RestoreVolumeFromRecycleBinInput{VolumeId: &id}
}

type entry struct {
	id, name      string
	details       ui.Value
	entered, exit time.Time
}

// entries returns what the user may list, newest first, and why anything is left out.
func entries(r *page.Request) (all []entry, err error) {
	volumes, err1 := r.Call[wire.ListVolumesInRecycleBinOutput](&wire.ListVolumesInRecycleBinInput{})
	for _, v := range volumes.Volumes {
		details := ui.Textf("%d GiB in %s", *v.Size, *v.AvailabilityZone)
		if *v.State == "error" {
			details = ui.Badge("Its data is missing", ui.Bad)
		}
		all = append(all, entry{*v.VolumeId, "", details, *v.RecycleBinEnterTime, *v.RecycleBinExitTime})
	}
	snapshots, err2 := r.Call[wire.ListSnapshotsInRecycleBinOutput](&wire.ListSnapshotsInRecycleBinInput{})
	for _, s := range snapshots.Snapshots {
		details := ui.Value{Text: query.Val(s.Description), Note: *s.VolumeId}
		all = append(all, entry{*s.SnapshotId, "", details, *s.RecycleBinEnterTime, *s.RecycleBinExitTime})
	}
	images, err3 := r.Call[wire.ListImagesInRecycleBinOutput](&wire.ListImagesInRecycleBinInput{})
	for _, m := range images.Images {
		details := ui.Text(query.Val(m.Description))
		all = append(all, entry{*m.ImageId, *m.Name, details, *m.RecycleBinEnterTime, *m.RecycleBinExitTime})
	}
	ui.SortFunc(all, func(a, b entry) int { return b.entered.Compare(a.entered) })
	return all, cmp.Or(err1, err2, err3)
}

// A tagSet has tags by resource and key.
type tagSet map[[2]string]string

// read adds the tags of resources. Without the permission for them, the list has only IDs.
func (tags tagSet) read(r *page.Request, ids []string) {
	for some := range slices.Chunk(ids, maxFilterValues) {
		out, err := r.Call[wire.DescribeTagsOutput](&wire.DescribeTagsInput{Filters: lookup.Only("resource-id", some)})
		if err != nil {
			return
		}
		for _, t := range out.Tags {
			tags[[2]string{*t.ResourceId, *t.Key}] = *t.Value
		}
	}
}

// owners returns what an entry belonged to. They get no links, because they have usually been deleted too.
func (tags tagSet) owners(id string) (owners []ui.Value) {
	add := func(kind, name string) {
		if name != "" {
			owners = append(owners, ui.Value{Text: name, Note: kind})
		}
	}
	own := func(key string) string { return tags[[2]string{id, key}] }
	instance := own(binTag + "instance-id")
	if name := own(binTag + "instance-name"); name != "" {
		add("Instance "+instance, name)
	} else {
		add("Instance", instance)
	}
	add("Auto Scaling group", own(binTag+"group-name"))
	add("Stack or web service", cmp.Or(own("aws:cloudformation:stack-name"), own(binTag+"stack-name")))
	add("Lifecycle policy", own("aws:dlm:lifecycle-policy-id"))
	return owners
}

func list(r *page.Request) (*ui.Page, error) {
	t := ui.Table{Label: "Deleted resources",
		Columns: []string{"Resource", "Type", "Details", "Belonged to", "Deleted", "Kept until", ""},
		Empty: ui.Empty{Text: "The Recycle Bin is empty. Unless the operator has turned that off, it keeps the volumes " +
			"and snapshots that your groups, stacks and policies delete. A retention rule also keeps what you delete."}}
	read := func(rows *page.Rows) error {
		all, err := entries(r)
		tags := tagSet{}
		tags.read(r, service.Convert(all, func(e *entry) string { return e.id }))
		for _, e := range all {
			resource := ui.Named(e.id, cmp.Or(tags[[2]string{e.id, "Name"}], e.name))
			resource.URL = "" // it has no page
			action, _ := restoreCall(e.id)
			rows.Add("", resource, ui.Text(typeNames[cloud.ResourceType(e.id)]), e.details, ui.List(tags.owners(e.id)...),
				ui.Time(e.entered), ui.Time(e.exit),
				ui.Buttons(r.Action("Restore", page.URL(root+"/restore", "id", e.id), action).Immediate()))
		}
		return err
	}
	t, listed, err := r.Paged(t, page.Listing{Read: read, Filters: []string{"Type"},
		Watch: cache.Tables("volume", "snapshot", "image")})
	p := &ui.Page{Title: "Recycle Bin", Tabs: tabs}
	if ui.Denied(err) { // AWS's ReadOnlyAccess, for one, can list only snapshots and images
		p.Body = append(p.Body, ui.Notice{Tone: ui.Neutral, Title: "This list is incomplete", Text: ui.Failed(err).Text})
	} else if err != nil {
		p.Body = append(p.Body, ui.Failed(err))
	}
	if err == nil || listed.Count > 0 {
		p.Body = append(p.Body, t)
	}
	return p, nil
}

func restore(r *page.Request) (page.Outcome, error) {
	id := r.Value("id")
	_, in := restoreCall(id)
	return page.Done(ui.Resource(id).URL, "Restored %s.", id), r.Exec(in)
}
