// Package instance has the console's pages that list, launch, show and change EC2 instances.
package instance

import (
	"context"
	"net/url"

	"eucad/api/console/page"
	"eucad/api/console/tag"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/store/cloud"
)

// Sources supply what no public API has. They check no permission, so pages call them only for an instance that
// DescribeInstances has just returned to the user.
type Sources struct {
	Timeline func(ctx context.Context, id string) (Timeline, error)

	// Samples returns the use of resources, oldest first. It gives up soon if the node does not answer.
	Samples func(ctx context.Context, id string) ([]cloud.Sample, error)
}

// Register adds the pages.
func Register(o page.Router, s Sources) {
	o.Page("/instances", list)
	o.Form("/instances/launch", launchForm, launch)
	o.Action("/instances/start", start)
	o.Form("/instances/stop", stopForm, stop)
	o.Form("/instances/reboot", rebootForm, reboot)
	o.Form("/instances/terminate", terminateForm, terminate)
	o.Page("/instances/{id}", s.detail)
	o.Page("/instances/{id}/output", output)
	o.Form("/instances/{id}/type", typeForm, changeType)
	o.Form("/instances/{id}/security-groups", groupsForm, changeGroups)
	o.Form("/instances/{id}/protection", protectionForm, changeProtection)
}

var parent = ui.Link("Instances", "/instances")

// describe returns the named instances. It is an error if one of them does not exist.
func describe(r *page.Request, ids ...string) (instances []wire.Instance, err error) {
	out, err := page.Call[wire.DescribeInstancesOutput](r, "ec2:DescribeInstances",
		page.Members(url.Values{}, "InstanceId", ids))
	if err != nil {
		return nil, err
	}
	for _, reservation := range out.Reservations {
		instances = append(instances, reservation.Instances...)
	}
	return instances, nil
}

// fromPath returns the instance that the URL's path names.
func fromPath(r *page.Request) (*wire.Instance, error) {
	id := r.PathValue("id")
	if cloud.CheckID("i", id) != nil {
		return nil, page.ErrNotFound
	}
	instances, err := describe(r, id)
	if err != nil {
		return nil, err
	}
	return &instances[0], nil
}

func stateOf(i *wire.Instance) cloud.InstanceState { return cloud.InstanceState(*i.State.Name) }

func title(i *wire.Instance) string {
	if name := tag.Name(i.Tags); name != "" {
		return name
	}
	return *i.InstanceId
}

func linkTo(i *wire.Instance) ui.Value { return ui.Link(title(i), ui.Resource(*i.InstanceId).URL) }

// where returns the parameters of a filter.
func where(name, value string) url.Values {
	return page.Params("Filter.1.Name", name, "Filter.1.Value.1", value)
}

// imageOf returns an instance's image, or nil if it is gone or the user may not see it.
func imageOf(r *page.Request, i *wire.Instance) *wire.Image {
	images, err := describeImages(r, page.Params("ImageId.1", query.Val(i.ImageId)))
	if err != nil || len(images) == 0 {
		return nil
	}
	return &images[0]
}
