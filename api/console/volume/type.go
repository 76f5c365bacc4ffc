package volume

import (
	"strconv"

	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/tag"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/store/cloud"
)

func typeForm(r *page.Request) (*ui.Page, error) {
	v, err := get(r, r.PathValue("id"))
	if err != nil {
		return nil, err
	}
	kind := ui.Field{Name: "VolumeType", Label: "Type", Type: ui.Select, Value: *v.VolumeType,
		Options: ui.Options(cloud.VolumeTypes...)}
	fields, chosen := []ui.Field{kind}, lookup.Entered(r, kind)
	add := func(name, label string, value *int64) {
		f := ui.Field{Name: name, Label: label, Type: ui.Integer}
		if value != nil && chosen == *v.VolumeType {
			f.Value = strconv.FormatInt(*value, 10)
		}
		fields = append(fields, f)
	}
	if chosen == "gp3" || chosen == "io1" || chosen == "io2" {
		add("Iops", "IOPS", v.Iops)
	}
	if chosen == "gp3" {
		add("Throughput", "Throughput in MiB/s", v.Throughput)
	}
	return &ui.Page{Title: "Change the type of " + tag.Label(*v.VolumeId, v.Tags), Parent: ui.Resource(*v.VolumeId),
		Intro: "The volume can stay in use, and keeps its data.",
		Form:  &ui.Form{Submit: "Save", Permission: "ec2:ModifyVolume", Dynamic: true, Fields: fields}}, nil
}

func changeType(r *page.Request) (page.Outcome, error) {
	id := r.PathValue("id")
	return page.Done(ui.Resource(id).URL, "Changing the volume."),
		r.Exec(r.Bind(&wire.ModifyVolumeInput{VolumeId: &id}, "VolumeType", "Iops", "Throughput"))
}
