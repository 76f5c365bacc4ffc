package instance

import (
	"cmp"
	"context"
	"strings"

	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/store/cloud"
)

// created lists what has been created for a launch, as the calls that delete it.
type created []deletion

type deletion struct{ action, parameter, id string }

// undo deletes what a failed launch has created, even if the browser has left. It returns the failure, and adds to
// it what could not be deleted.
func (c created) undo(r *page.Request, failure error) error {
	detached := *r
	detached.Request = r.WithContext(context.WithoutCancel(r.Context()))
	var left []string
	for _, d := range c {
		if detached.Do(d.action, d.parameter, d.id) != nil {
			left = append(left, d.id)
		}
	}
	if left == nil {
		return failure
	}
	var f cloud.Fault
	f.Code = cmp.Or(cloud.FaultCode(failure), "InternalError")
	f.Msg = ui.Failed(failure).Text + " Created for this launch, and not deleted: " + strings.Join(left, ", ") + "."
	return &f
}
