package volume

import (
	"cmp"
	"strconv"

	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/tag"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/service"
	"eucad/store/cloud"
)

var (
	nameField = ui.Field{Name: "Name", Label: "Name", Causes: []string{"tag"}}
	sizeField = ui.Field{Name: "Size", Label: "Size in GiB", Type: ui.Integer, Value: "8", Required: true,
		Causes: []string{"VolumeLimitExceeded", "GiB"}}
)

func createForm(r *page.Request) (*ui.Page, error) {
	p := &ui.Page{Title: "Create volume", Parent: parent}
	size := sizeField
	zone := ui.Field{Name: "AvailabilityZone", Label: "Zone", Required: true,
		Help: "Only instances in this zone can use the volume."}
	if id := r.Value("snapshot"); id != "" {
		found, err := lookup.Snapshots(r, wire.DescribeSnapshotsInput{SnapshotIds: []string{id}})
		if err != nil || len(found) == 0 {
			return nil, cmp.Or(err, page.ErrNotFound)
		}
		p.Parent, p.Intro = ui.Resource(id), "It will hold the data of the snapshot "+tag.Label(id, found[0].Tags)+"."
		size.Value = strconv.FormatInt(*found[0].VolumeSize, 10)
		if source := lookup.SourceVolume(r, &found[0]); source != nil {
			zone.Value = *source.AvailabilityZone
		}
	}
	p.Form = &ui.Form{Submit: "Create", Permission: "ec2:CreateVolume", Fields: []ui.Field{
		nameField, size, lookup.Choice(r, zone, lookup.Zones),
		{Name: "VolumeType", Label: "Type", Type: ui.Select,
			Options: ui.Options(cloud.VolumeTypes...)},
		{Name: "Iops", Label: "IOPS", Type: ui.Integer, Help: "Required for io1 and io2.", Causes: []string{"iops"}},
		{Name: "Encrypted", Label: "Encrypt with the account's default key", Type: ui.Checkbox},
	}}
	return p, nil
}

// createVolume adds the fields that all forms for a new volume have to in, and returns the volume's ID.
func createVolume(r *page.Request, in *wire.CreateVolumeInput) (string, error) {
	in.ClientToken, in.TagSpecifications = service.Optional(r.ClientToken()), tag.Named("volume", r.Value("Name"))
	out, err := r.Call[wire.CreateVolumeOutput](r.Bind(in, "Size"))
	if err != nil {
		return "", err
	}
	return *out.VolumeId, nil
}

func create(r *page.Request) (page.Outcome, error) {
	id, err := createVolume(r, r.Bind(&wire.CreateVolumeInput{SnapshotId: r.Optional("snapshot")},
		"AvailabilityZone", "VolumeType", "Iops", "Encrypted"))
	return page.Done(ui.Resource(id).URL, "Created the volume %s.", id), err
}

func growForm(r *page.Request) (*ui.Page, error) {
	v, err := get(r, r.PathValue("id"))
	if err != nil {
		return nil, err
	}
	field := sizeField
	field.Value, field.Help = strconv.FormatInt(*v.Size+1, 10), "It has "+size(v).Text+" now, and can never shrink."
	return &ui.Page{Title: "Grow " + tag.Label(*v.VolumeId, v.Tags), Parent: ui.Resource(*v.VolumeId),
		Intro: "The volume can stay in use. Afterwards, extend its partition and file system in the instance.",
		Body:  memoryWarnings(r, v, "Growing the volume"),
		Form:  &ui.Form{Submit: "Grow", Permission: "ec2:ModifyVolume", Fields: []ui.Field{field}}}, nil
}

func grow(r *page.Request) (page.Outcome, error) {
	id, size := r.PathValue("id"), r.Value("Size")
	if size == "" { // ModifyVolume would succeed and change nothing
		return page.Outcome{}, page.Invalid("Size", "Enter the new size.")
	}
	err := r.Exec(&wire.ModifyVolumeInput{VolumeId: &id, Size: r.Int("Size")})
	return page.Done(ui.Resource(id).URL, "Growing the volume to %s GiB.", size), err
}

func deleteForm(r *page.Request) (*ui.Page, error) {
	ids, err := r.IDs()
	if err != nil {
		return nil, err
	}
	volumes, err := lookup.Volumes(r, wire.DescribeVolumesInput{VolumeIds: ids})
	if err != nil {
		return nil, err
	}
	c := ui.Confirmation{Verb: "Delete", What: "volumes", Parent: parent, Permission: "ec2:DeleteVolume",
		Effect: "Their snapshots are kept.", Lead: "This deletes these volumes and all their data:"}
	attached := ui.Notice{Tone: ui.Warning, Title: "These are attached, and must be detached first:"}
	for _, v := range volumes {
		c.Items = append(c.Items, named(&v)) // an attached one too: it may be detached before the click
		if len(v.Attachments) > 0 {
			attached.Items = append(attached.Items, named(&v))
		}
	}
	if attached.Items != nil {
		c.Body = []ui.Component{attached}
	}
	return c.Page(), nil
}

func remove(r *page.Request) (page.Outcome, error) {
	return r.Each(parent.URL, "Deleted", func(id string) error { return r.Exec(&wire.DeleteVolumeInput{VolumeId: &id}) })
}
