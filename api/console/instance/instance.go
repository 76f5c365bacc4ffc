// Package instance has the console's pages that list, launch, show and change EC2 instances.
package instance

import (
	"context"
	"time"

	"eucad/api/console/lookup"
	"eucad/api/console/owner"
	"eucad/api/console/page"
	"eucad/api/console/tag"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/store/cloud"
	"eucad/store/module/series"
)

// Sources supply what no public API has. They check no permission, so pages call them only for an instance that
// DescribeInstances has just returned to the user.
type Sources struct {
	Timeline func(ctx context.Context, id string) (Timeline, error)

	// Metrics evaluates queries in the instance's account.
	Metrics func(ctx context.Context, id string, queries []series.Query, from, to time.Time) ([]series.Result, error)

	// SSHUser returns the user of an image according to the catalog, or "" if that is unknown.
	SSHUser func(ctx context.Context, imageID string) string

	// FormerRoots returns the IDs of the root volumes that have been replaced.
	FormerRoots func(ctx context.Context, id string) ([]string, error)

	// VolumesHealthy reports whether no volume of the cloud is impaired. Pages use it only to save calls.
	VolumesHealthy func(ctx context.Context) bool
}

// Register adds the pages.
func Register(o page.Router, s Sources) {
	o.Page("/instances", s.list)
	o.Form("/instances/launch", launchForm, launch)
	o.Action("/instances/start", start)
	o.Form("/instances/stop", owner.EC2.Mark(stopForm), stop)
	o.Form("/instances/hibernate", owner.EC2.Mark(hibernateForm), hibernate)
	o.Form("/instances/reboot", rebootForm, reboot)
	o.Form("/instances/terminate", owner.EC2.Mark(terminateForm), terminate)
	o.Page("/instances/{id}", s.detail)
	o.Page("/instances/{id}/output", output)
	o.Page("/instances/{id}/password", windowsPassword)
	o.Form("/instances/{id}/role", owner.EC2.Mark(roleForm), changeRole)
	o.Form("/instances/{id}/rollback", owner.EC2.Mark(s.rollbackForm), rollback)
	o.Form("/instances/{id}/type", owner.EC2.Mark(typeForm), changeType)
	o.Form("/instances/{id}/user-data", owner.EC2.Mark(userDataForm), changeUserData)
	o.Form("/instances/{id}/security-groups", owner.EC2.Mark(groupsForm), changeGroups)
	o.Form("/instances/{id}/protection", owner.EC2.Mark(protectionForm), changeProtection)
}

var parent = ui.Link("Instances", "/instances")

// fromPath returns the instance that the URL's path names.
func fromPath(r *page.Request) (*wire.Instance, error) {
	id := r.PathValue("id")
	if cloud.CheckID("i", id) != nil {
		return nil, page.ErrNotFound
	}
	return lookup.Instance(r, id)
}

func stateOf(i *wire.Instance) cloud.InstanceState { return cloud.InstanceState(*i.State.Name) }

func title(i *wire.Instance) string {
	if name := tag.Name(i.Tags); name != "" {
		return name
	}
	return *i.InstanceId
}

func linkTo(i *wire.Instance) ui.Value { return ui.Link(title(i), ui.Resource(*i.InstanceId).URL) }

// imageOf returns an instance's image, or nil if it is gone or the user may not see it.
func imageOf(r *page.Request, i *wire.Instance) *wire.Image {
	images, err := lookup.Images(r, wire.DescribeImagesInput{ImageIds: []string{query.Val(i.ImageId)}})
	if err != nil || len(images) == 0 {
		return nil
	}
	return &images[0]
}
