package lookup

import (
	"strings"

	"eucad/api/console/page"
	"eucad/api/console/tag"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/api/service"
)

// NoVolume is EC2's volume ID for a snapshot that was imported or copied.
const NoVolume = "vol-ffffffff"

// RootVolume returns the ID of an instance's root volume, or "".
func RootVolume(i *wire.Instance) string {
	for _, m := range i.BlockDeviceMappings {
		if *m.DeviceName == query.Val(i.RootDeviceName) {
			return *m.Ebs.VolumeId
		}
	}
	return ""
}

// SourceVolume returns the volume of a snapshot, or nil if it is gone or the user may not see it.
func SourceVolume(r *page.Request, s *wire.Snapshot) *wire.Volume {
	volumes, err := Volumes(r, wire.DescribeVolumesInput{VolumeIds: []string{*s.VolumeId}})
	if err != nil || len(volumes) == 0 {
		return nil
	}
	return &volumes[0]
}

// SourceVolumes is SourceVolume for many snapshots. It returns the volumes by their IDs.
func SourceVolumes(r *page.Request, snapshots []wire.Snapshot) map[string]*wire.Volume {
	ids := service.Convert(snapshots, func(s *wire.Snapshot) string { return *s.VolumeId })
	volumes, _ := Among(ids, func(ids []string) ([]wire.Volume, error) { // or the list has only their IDs
		return Volumes(r, wire.DescribeVolumesInput{Filters: Only("volume-id", ids)})
	})
	byID := map[string]*wire.Volume{}
	for i, v := range volumes {
		byID[*v.VolumeId] = &volumes[i]
	}
	return byID
}

// Names are the names of instances, by ID.
type Names map[string]string

// InstanceNames returns the names of some instances, or none if the user may not read tags.
func InstanceNames(r *page.Request, ids ...string) Names {
	names := Names{}
	if !r.May("ec2:DescribeTags") {
		return names
	}
	tags, _ := Among(ids, func(ids []string) ([]wire.TagDescription, error) { // IDs are enough to work with
		out, err := r.Call[wire.DescribeTagsOutput](
			&wire.DescribeTagsInput{Filters: Only("resource-id", ids, "resource-type", "instance", "key", "Name")})
		return out.Tags, err
	})
	for _, t := range tags {
		names[*t.ResourceId] = query.Val(t.Value)
	}
	return names
}

// AttachedTo returns the IDs of the instances that volumes are attached to.
func AttachedTo(volumes ...wire.Volume) (ids []string) {
	for _, v := range volumes {
		for _, a := range v.Attachments {
			ids = append(ids, *a.InstanceId)
		}
	}
	return ids
}

// Attachment describes where a volume is attached, such as "/dev/sda1 of web", or returns "".
func (n Names) Attachment(v *wire.Volume) string {
	if len(v.Attachments) == 0 {
		return ""
	}
	a := v.Attachments[0]
	return *a.Device + " of " + ui.Named(*a.InstanceId, n[*a.InstanceId]).Text
}

// Volume returns a link to a volume. One without a name, as most root volumes are, is named after its attachment.
func (n Names) Volume(v *wire.Volume) ui.Value {
	if name := tag.Name(v.Tags); name != "" {
		return ui.Named(*v.VolumeId, name)
	}
	return ui.Named(*v.VolumeId, n.Attachment(v))
}

// FreeDevice returns the first name of those that EC2 recommends that is not taken, or "" if all are.
func FreeDevice(taken []string) string {
	used := map[string]bool{}
	for _, device := range taken {
		name := strings.TrimRight(strings.TrimPrefix(device, "/dev/"), "0123456789")
		used[strings.Replace(name, "xvd", "sd", 1)] = true
	}
	for letter := 'f'; letter <= 'z'; letter++ {
		if name := "sd" + string(letter); !used[name] {
			return "/dev/" + name
		}
	}
	return ""
}
