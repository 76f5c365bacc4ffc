package lookup

import (
	"fmt"
	"net/url"
	"slices"
	"strings"

	"eucad/api/console/page"
	"eucad/api/ec2/wire"
	"eucad/api/query"
)

// These functions serve the pages that do not call with wire types yet.

func FiltersP(pairs ...string) url.Values {
	params, n := url.Values{}, 0
	for pair := range slices.Chunk(pairs, 2) {
		if pair[1] == "" {
			continue
		}
		n++
		params.Set(fmt.Sprintf("Filter.%d.Name", n), pair[0])
		page.Members(params, fmt.Sprintf("Filter.%d.Value", n), strings.Split(pair[1], ","))
	}
	return params
}

func OnlyP(filter string, ids []string, pairs ...string) url.Values {
	return FiltersP(append([]string{filter, strings.Join(ids, ",")}, pairs...)...)
}

func VolumesP(r *page.Request, params url.Values) ([]wire.Volume, error) {
	out, err := page.Call[wire.DescribeVolumesOutput](r, "ec2:DescribeVolumes", params)
	if err != nil {
		return nil, err
	}
	return out.Volumes, nil
}

func SnapshotsP(r *page.Request, params url.Values) ([]wire.Snapshot, error) {
	out, err := page.Call[wire.DescribeSnapshotsOutput](r, "ec2:DescribeSnapshots", params)
	if err != nil {
		return nil, err
	}
	return out.Snapshots, nil
}

func ImagesP(r *page.Request, params url.Values) ([]wire.Image, error) {
	out, err := page.Call[wire.DescribeImagesOutput](r, "ec2:DescribeImages", params)
	if err != nil {
		return nil, err
	}
	return out.Images, nil
}

func InstancesP(r *page.Request, params url.Values) ([]wire.Instance, error) {
	out, err := page.Call[wire.DescribeInstancesOutput](r, "ec2:DescribeInstances", params)
	if err != nil {
		return nil, err
	}
	var instances []wire.Instance
	for _, reservation := range out.Reservations {
		instances = append(instances, reservation.Instances...)
	}
	return instances, nil
}

func TemplatesP(r *page.Request, params url.Values) ([]wire.LaunchTemplate, error) {
	out, err := page.Call[wire.DescribeLaunchTemplatesOutput](r, "ec2:DescribeLaunchTemplates", params)
	return query.Val(out).LaunchTemplates, err
}
