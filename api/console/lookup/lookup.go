// Package lookup reads the EC2 resources that pages of several packages refer to, and offers them in forms.
package lookup

import (
	"cmp"
	"reflect"
	"slices"
	"strings"

	"eucad/api/console/cache"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
)

// Filters returns the filters for pairs of a name and its comma-separated values. It omits filters without values.
func Filters(pairs ...string) (filters []wire.Filter) {
	for pair := range slices.Chunk(pairs, 2) {
		if pair[1] != "" {
			filters = append(filters, wire.Filter{Name: new(pair[0]), Values: strings.Split(pair[1], ",")})
		}
	}
	return filters
}

// Only is Filters with one more filter, for the IDs that a page.Listing asks for. Without IDs, it selects all.
func Only(filter string, ids []string, pairs ...string) []wire.Filter {
	return Filters(append([]string{filter, strings.Join(ids, ",")}, pairs...)...)
}

// maxBatches is the number of calls beyond which it is cheaper to read all resources.
const maxBatches = 5

// Among calls read, which selects with Only, until it has covered the resources that have these IDs. It may also
// return others.
func Among[T any](ids []string, read func(ids []string) ([]T, error)) (all []T, _ error) {
	ids = slices.Compact(slices.Sorted(slices.Values(ids)))
	ids = slices.DeleteFunc(ids, func(id string) bool { return id == "" })
	if len(ids) > maxBatches*cache.MaxIDs {
		return read(nil)
	}
	for batch := range slices.Chunk(ids, cache.MaxIDs) {
		some, err := read(batch)
		if err != nil {
			return nil, err
		}
		all = append(all, some...)
	}
	return all, nil
}

// Volumes calls DescribeVolumes. Like the other Describe actions here, it returns all matches on one page
// unless MaxResults is set, and fails if a resource that in names by ID is missing.
func Volumes(r *page.Request, in wire.DescribeVolumesInput) ([]wire.Volume, error) {
	out, err := r.Call[wire.DescribeVolumesOutput](&in)
	return out.Volumes, err
}

// Snapshots calls DescribeSnapshots.
func Snapshots(r *page.Request, in wire.DescribeSnapshotsInput) ([]wire.Snapshot, error) {
	out, err := r.Call[wire.DescribeSnapshotsOutput](&in)
	return out.Snapshots, err
}

// Images calls DescribeImages.
func Images(r *page.Request, in wire.DescribeImagesInput) ([]wire.Image, error) {
	out, err := r.Call[wire.DescribeImagesOutput](&in)
	return out.Images, err
}

// Instances calls DescribeInstances.
func Instances(r *page.Request, in wire.DescribeInstancesInput) (instances []wire.Instance, _ error) {
	out, err := r.Call[wire.DescribeInstancesOutput](&in)
	for _, reservation := range out.Reservations {
		instances = append(instances, reservation.Instances...)
	}
	return instances, err
}

// Instance returns one instance.
func Instance(r *page.Request, id string) (*wire.Instance, error) {
	instances, err := Instances(r, wire.DescribeInstancesInput{InstanceIds: []string{id}})
	if err != nil || len(instances) == 0 {
		return nil, cmp.Or(err, page.ErrNotFound)
	}
	return &instances[0], nil
}

// Link returns the ID of an EC2 resource. It is a link only if the user can see that resource, because references
// outlive their targets.
func Link(r *page.Request, id string) ui.Value {
	var err error
	switch prefix, _, _ := strings.Cut(id, "-"); prefix {
	case "vol":
		err = r.Exec(&wire.DescribeVolumesInput{VolumeIds: []string{id}})
	case "snap":
		err = r.Exec(&wire.DescribeSnapshotsInput{SnapshotIds: []string{id}})
	case "ami":
		var images []wire.Image // a deregistered image can be missing without an error
		if images, err = Images(r, wire.DescribeImagesInput{ImageIds: []string{id}}); len(images) == 0 {
			return ui.Mono(id)
		}
	case "i":
		_, err = Instance(r, id)
	case "sg":
		err = r.Exec(&wire.DescribeSecurityGroupsInput{GroupIds: []string{id}})
	case "subnet":
		err = r.Exec(&wire.DescribeSubnetsInput{SubnetIds: []string{id}})
	case "sir":
		err = r.Exec(&wire.DescribeSpotInstanceRequestsInput{SpotInstanceRequestIds: []string{id}})
	}
	if err != nil {
		return ui.Mono(id)
	}
	return ui.Resource(id)
}

// Zones returns the names of the availability zones.
func Zones(r *page.Request) ([]ui.Option, error) {
	out, err := r.Call[wire.DescribeAvailabilityZonesOutput](&wire.DescribeAvailabilityZonesInput{})
	if err != nil {
		return nil, err
	}
	var options []ui.Option
	for _, z := range out.AvailabilityZones {
		o := ui.Option{Value: *z.ZoneName, Label: *z.ZoneName}
		if others := failTogether(z, out.AvailabilityZones); others != nil {
			o.Label += " (fails together with " + strings.Join(others, ", ") + ")"
		}
		options = append(options, o)
	}
	return options, nil
}

// failTogether returns the other zones on the hosts of z, which have the same message.
func failTogether(z wire.AvailabilityZone, all []wire.AvailabilityZone) (others []string) {
	for _, o := range all {
		if len(z.Messages) > 0 && *o.ZoneName != *z.ZoneName && reflect.DeepEqual(o.Messages, z.Messages) {
			others = append(others, *o.ZoneName)
		}
	}
	return others
}
