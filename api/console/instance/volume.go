package instance

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/api/service"
)

// maxVolumes is how many further volumes the launch form offers. More can be attached later.
const maxVolumes = 5

var volumesField = ui.Field{Name: "Volumes", Label: "Further volumes", Type: ui.Select, Value: "0",
	Help: "They are empty, and of the type gp3. Format and mount them in the instance."}

// A dataVolume is a further volume of a launch.
type dataVolume struct {
	sizeGiB int64
	kept    bool // when its instance is terminated
}

// dataVolumeFields returns the fields of the further volume n, which counts from 1.
func dataVolumeFields(n int) (size, fate ui.Field) {
	size = lookup.Integer(fmt.Sprint("DataSize", n), fmt.Sprintf("Size of further volume %d in GiB", n), 8)
	fate = ui.Field{Name: fmt.Sprint("DataFate", n), Label: fmt.Sprintf("Further volume %d on termination", n),
		Type: ui.Select, Value: "delete",
		Options: []ui.Option{{Value: "delete", Label: "Deleted with the instance"}, {Value: "keep", Label: "Kept"}}}
	return size, fate
}

// volumeFields asks for the number of further volumes, and for the settings of each.
func volumeFields(r *page.Request) []ui.Field {
	number := volumesField
	for n := range maxVolumes + 1 {
		number.Options = append(number.Options, ui.Options(strconv.Itoa(n))...)
	}
	fields := []ui.Field{number}
	count, _ := strconv.Atoi(lookup.Entered(r, number)) // it is one of the options
	for n := range count {
		size, fate := dataVolumeFields(n + 1)
		fields = append(fields, size, fate)
	}
	return fields
}

func readVolumes(value func(field string) string) (volumes []dataVolume, _ error) {
	count, err := strconv.Atoi(cmp.Or(value(volumesField.Name), "0"))
	if err != nil || count < 0 || count > maxVolumes {
		return nil, page.Invalid(volumesField.Name, "Choose from 0 to %d further volumes.", maxVolumes)
	}
	for n := range count {
		size, fate := dataVolumeFields(n + 1)
		gib, err := strconv.ParseInt(value(size.Name), 10, 64)
		if err != nil || gib < 1 {
			return nil, page.Invalid(size.Name, "The volume's size must be a whole number, 1 or more.")
		}
		volumes = append(volumes, dataVolume{gib, value(fate.Name) == "keep"})
	}
	return volumes, nil
}

// useImage notes the devices that the launch's image has.
func (s *spec) useImage(m *wire.Image) {
	s.rootDevice = query.Val(m.RootDeviceName)
	s.imageDevices = service.Convert(m.BlockDeviceMappings,
		func(b *wire.BlockDeviceMapping) string { return query.Val(b.DeviceName) })
}

// mappings returns what the launch changes about the image's volumes, and adds to them.
func (s spec) mappings() (all []wire.BlockDeviceMapping) {
	if s.rootSize > 0 {
		all = append(all,
			wire.BlockDeviceMapping{DeviceName: &s.rootDevice, Ebs: &wire.EbsBlockDevice{VolumeSize: new(int64(s.rootSize))}})
	}
	taken := slices.Clone(s.imageDevices)
	for _, v := range s.volumes {
		device := lookup.FreeDevice(taken)
		taken = append(taken, device)
		all = append(all, wire.BlockDeviceMapping{DeviceName: &device,
			Ebs: &wire.EbsBlockDevice{VolumeSize: &v.sizeGiB, VolumeType: new("gp3"), DeleteOnTermination: new(!v.kept)}})
	}
	return all
}
