package lookup

import (
	"cmp"

	"eucad/api/console/page"
	"eucad/api/console/tag"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
)

// Termination returns notices that list what is deleted with instances, and what is kept.
func Termination(instances []wire.Instance) (notices []ui.Component) {
	deleted := ui.Notice{Tone: ui.Bad, Title: "This also deletes:"}
	kept := ui.Notice{Tone: ui.Neutral, Title: "These are kept:"}
	add := func(isDeleted bool, v ui.Value, note string) {
		if v.Note = note; isDeleted {
			deleted.Items = append(deleted.Items, v)
		} else {
			kept.Items = append(kept.Items, v)
		}
	}
	for _, i := range instances {
		of := " of " + cmp.Or(tag.Name(i.Tags), *i.InstanceId)
		for _, m := range i.BlockDeviceMappings {
			add(query.Val(m.Ebs.DeleteOnTermination), ui.Resource(*m.Ebs.VolumeId), "Volume "+*m.DeviceName+of)
		}
		for _, n := range i.NetworkInterfaces {
			add(query.Val(n.Attachment.DeleteOnTermination), ui.Mono(*n.NetworkInterfaceId), "Network interface"+of)
			for _, a := range n.PrivateIpAddresses {
				switch public := a.Association; {
				case public == nil:
				case query.Val(public.IpOwnerId) == query.Val(n.OwnerId):
					add(false, ui.Mono(*public.PublicIp), "Elastic IP"+of)
				default:
					add(true, ui.Mono(*public.PublicIp), "Public address"+of)
				}
			}
		}
	}
	for _, notice := range []ui.Notice{deleted, kept} {
		if notice.Items != nil {
			notices = append(notices, notice)
		}
	}
	return notices
}

// FateAction returns the button that changes whether a volume is deleted with an instance.
func FateAction(r *page.Request, volume, instance string) ui.Action {
	return r.Action("Keep or delete", page.URL(ui.Resource(volume).URL+"/termination", "instance", instance),
		"ec2:ModifyInstanceAttribute")
}
