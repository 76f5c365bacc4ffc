package volume

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"eucad/api/console/cache"
	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/tag"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/service"
	"eucad/store/base/backoff"
	"eucad/store/cloud"
)

const (
	newVolume = "new" // in place of a volume's ID

	// The form waits for a new volume, and looks less and less often.
	maxCreation        = 10 * time.Second
	minDelay, maxDelay = 20 * time.Millisecond, time.Second
)

func isFree(v *wire.Volume) bool {
	return *v.State == "available" || *v.State == "creating" || *v.State == "in-use" && *v.MultiAttachEnabled
}

// fits reports whether v can be attached to i, now or as soon as it has been created.
func fits(v *wire.Volume, i *wire.Instance) bool {
	return isFree(v) && *v.AvailabilityZone == *i.Placement.AvailabilityZone && !attachedTo(v, i)
}

func attachedTo(v *wire.Volume, i *wire.Instance) bool {
	return slices.ContainsFunc(v.Attachments, func(a wire.VolumeAttachment) bool {
		return *a.InstanceId == *i.InstanceId
	})
}

func freeDevice(i *wire.Instance) string {
	return lookup.FreeDevice(service.Convert(i.BlockDeviceMappings,
		func(m *wire.InstanceBlockDeviceMapping) string { return *m.DeviceName }))
}

func volumeOption(v *wire.Volume) ui.Option {
	return ui.Option{Value: *v.VolumeId, Label: tag.Label(*v.VolumeId, v.Tags) + ", " + size(v).Text}
}

// candidates returns the first instances that the URL allows, the one that has been typed, and the volume that the URL
// names, if any.
func candidates(r *page.Request) (instances []wire.Instance, more bool, v *wire.Volume, err error) {
	filters := []string{"instance-state-name", "pending,running,stopping,stopped"}
	if r.Value("volume") != "" {
		if v, err = get(r, r.Value("volume")); err != nil {
			return nil, false, nil, err
		}
		filters = append(filters, "availability-zone", *v.AvailabilityZone)
	}
	in := wire.DescribeInstancesInput{Filters: lookup.Filters(filters...)}
	if id := r.Value("instance"); id != "" {
		in.InstanceIds = []string{id}
	} else {
		in.MaxResults = lookup.ChoicesPage()
	}
	instances, err = lookup.Instances(r, in)
	more = len(instances) > lookup.MaxChoices
	typed := r.Value("InstanceId")
	if more && cloud.CheckID("i", typed) == nil &&
		!slices.ContainsFunc(instances, func(i wire.Instance) bool { return *i.InstanceId == typed }) {
		// If this fails, attach says why.
		others, _ := lookup.Instances(r,
			wire.DescribeInstancesInput{Filters: lookup.Only("instance-id", []string{typed}, filters...)})
		instances = append(instances, others...)
	}
	return slices.DeleteFunc(instances, func(i wire.Instance) bool { return v != nil && !fits(v, &i) }), more, v, err
}

func attachForm(r *page.Request) (*ui.Page, error) {
	instances, more, v, err := candidates(r)
	if err != nil {
		return nil, err
	}
	p := &ui.Page{Title: "Attach volume", Parent: parent}
	if id := cmp.Or(r.Value("volume"), r.Value("instance")); id != "" {
		p.Parent = ui.Resource(id)
	}
	if len(instances) == 0 {
		p.Body = []ui.Component{noInstance(r, v)}
		return p, nil
	}
	chosen := &instances[0]
	instance := ui.Field{Name: "InstanceId", Label: "Instance", Type: ui.Select, More: more}
	for n, i := range instances {
		instance.Options = append(instance.Options, ui.Option{Value: *i.InstanceId,
			Label: fmt.Sprintf("%s, %s", tag.Label(*i.InstanceId, i.Tags), *i.Placement.AvailabilityZone)})
		if *i.InstanceId == r.Value("InstanceId") {
			chosen = &instances[n]
		}
	}
	fields, err := volumeFields(r, chosen, v)
	if err != nil {
		return nil, err
	}
	device := ui.Field{Name: "Device", Label: "Device", Placeholder: freeDevice(chosen), Causes: []string{"device"},
		Help: "The default is the next free name. In the instance, the disk can have another one, such as /dev/vdb."}
	p.Form = &ui.Form{Submit: "Attach", Permission: "ec2:AttachVolume", Dynamic: true,
		Warning: lookup.MemoryWarning(chosen, "Attaching a volume"),
		Fields:  slices.Concat([]ui.Field{instance}, fields, []ui.Field{device})}
	return p, nil
}

func noInstance(r *page.Request, v *wire.Volume) ui.Empty {
	text := "There is no instance to attach a volume to."
	switch {
	case v != nil && len(v.Attachments) > 0 && !*v.MultiAttachEnabled:
		return ui.Empty{Text: "This volume is already attached. Detach it first."}
	case v != nil:
		text = "No instance in " + *v.AvailabilityZone + " can take this volume."
	}
	return ui.Empty{Text: text,
		Actions: []ui.Action{r.Action("Launch instance", "/instances/launch", "ec2:RunInstances")}}
}

// volumeFields offers only v, unless that is nil. Then it offers a new volume and those that fit i.
func volumeFields(r *page.Request, i *wire.Instance, v *wire.Volume) ([]ui.Field, error) {
	f := ui.Field{Name: "VolumeId", Label: "Volume", Type: ui.Select}
	if v != nil {
		f.Options = []ui.Option{volumeOption(v)}
		return []ui.Field{f}, nil
	}
	free, err := freeVolumes(r, *i.Placement.AvailabilityZone)
	if err != nil {
		return nil, err
	}
	f.Options = []ui.Option{{Value: newVolume, Label: "A new, empty volume"}}
	for _, e := range free.Entries {
		if len(f.Options) > lookup.MaxChoices {
			break
		}
		if !slices.Contains(e.Uses, *i.InstanceId) {
			f.Options = append(f.Options, e.Value)
		}
	}
	f = lookup.Limit(f)
	if id := r.Value("VolumeId"); id != newVolume && f.Offers(id) {
		return []ui.Field{f}, nil
	}
	return []ui.Field{f, nameField, sizeField}, nil
}

// freeVolumes returns the options for the volumes of a zone that can be attached. Their Uses are their instances.
func freeVolumes(r *page.Request, zone string) (cache.Index[ui.Option], error) {
	return page.Indexed(r, "free volumes in "+zone, cache.Watch{Rows: "volume"},
		func(ids []string) (free []cache.Entry[ui.Option], _ error) {
			volumes, err := lookup.Volumes(r,
				wire.DescribeVolumesInput{Filters: lookup.Only("volume-id", ids, "availability-zone", zone)})
			for _, v := range volumes {
				if isFree(&v) {
					free = append(free,
						cache.Entry[ui.Option]{ID: *v.VolumeId, Uses: lookup.AttachedTo(v), Value: volumeOption(&v)})
				}
			}
			return free, err
		})
}

func attach(r *page.Request) (page.Outcome, error) {
	i, err := lookup.Instance(r, r.Value("InstanceId"))
	if err != nil {
		return page.Outcome{}, err
	}
	if state := *i.State.Name; state != "running" && state != "stopped" { // before a volume is created in vain
		return page.Outcome{}, page.Invalid("InstanceId", "The instance is %s. It must be running or stopped.", state)
	}
	id := r.Value("VolumeId")
	if id != newVolume {
		return attachWhenReady(r, id, i)
	}
	id, err = createVolume(r, &wire.CreateVolumeInput{AvailabilityZone: i.Placement.AvailabilityZone,
		VolumeType: new("gp3")})
	if err != nil {
		return page.Outcome{}, err
	}
	if _, err := awaitCreation(r, id); err != nil { // it cannot be deleted yet
		return page.Partly(ui.Resource(id).URL, "Created the volume "+id+", but could not attach it.", err), nil
	}
	r.OnFailure(ui.Resource(id), func() error { return r.Exec(&wire.DeleteVolumeInput{VolumeId: &id}) })
	return attachWhenReady(r, id, i)
}

func attachWhenReady(r *page.Request, id string, i *wire.Instance) (page.Outcome, error) {
	v, err := awaitCreation(r, id)
	if err != nil {
		return page.Outcome{}, err
	}
	if attachedTo(v, i) { // by an earlier click
		return page.Done(ui.Resource(id).URL, "The volume is already attached to %s.", *i.InstanceId), nil
	}
	device := cmp.Or(r.Value("Device"), freeDevice(i))
	err = r.Exec(&wire.AttachVolumeInput{VolumeId: &id, InstanceId: i.InstanceId, Device: &device})
	return page.Done(ui.Resource(id).URL, "Attaching the volume to %s as %s.", *i.InstanceId, device), err
}

func awaitCreation(r *page.Request, id string) (*wire.Volume, error) {
	limit := time.After(maxCreation)
	for delay := minDelay; ; delay = backoff.Next(delay, minDelay, maxDelay) {
		v, err := get(r, id)
		if err != nil || *v.State != "creating" {
			return v, err
		}
		select {
		case <-time.After(delay):
		case <-limit:
			return nil, cloud.Faultf("IncorrectState",
				"The volume %s is still being created. Attach it when it is available.", id)
		case <-r.Context().Done():
			return nil, r.Context().Err()
		}
	}
}

// memoryWarnings is lookup.MemoryWarning for the instances of a volume.
func memoryWarnings(r *page.Request, v *wire.Volume, change string) (warnings []ui.Component) {
	for _, a := range v.Attachments {
		i, err := lookup.Instance(r, *a.InstanceId)
		if err != nil {
			return []ui.Component{ui.Notice{Tone: ui.Warning,
				Text: change + " discards the saved memory of its instance, if that is hibernated."}}
		}
		warnings = append(warnings, lookup.MemoryWarning(i, change))
	}
	return warnings
}

func detachForm(r *page.Request) (*ui.Page, error) {
	v, err := get(r, r.PathValue("id"))
	if err != nil {
		return nil, err
	}
	return ui.Confirmation{Verb: "Detach", What: tag.Label(*v.VolumeId, v.Tags), Parent: ui.Resource(*v.VolumeId),
		Effect: "Unmount it in the instance first, or unwritten data is lost. The volume is kept. " +
			"A root volume can be detached only while its instance is stopped.",
		Body:       memoryWarnings(r, v, "Detaching the volume"),
		Permission: "ec2:DetachVolume", Fields: []ui.Field{
			{Name: "Force", Label: "Force, even if the instance does not release it", Type: ui.Checkbox},
		}}.Page(), nil
}

func detach(r *page.Request) (page.Outcome, error) {
	id := r.PathValue("id")
	err := r.Exec(&wire.DetachVolumeInput{VolumeId: &id, InstanceId: r.Optional("instance"),
		Force: new(r.Checked("Force"))})
	return page.Done(ui.Resource(id).URL, "Detaching the volume."), err
}
