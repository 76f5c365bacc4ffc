package webservice

import (
	"cmp"
	"errors"
	"strings"

	autoscaling "eucad/api/autoscaling/wire"
	"eucad/api/cloudformation/wire"
	"eucad/api/console/cache"
	"eucad/api/console/owner"
	"eucad/api/console/page"
	"eucad/api/console/scaling"
	"eucad/api/console/ui"
	"eucad/api/query"
)

const unknown = "health unknown"

// stackBadge returns the status of a service that its stack is creating or deleting, or has failed to. It is the zero
// Value if the service's health decides.
func stackBadge(s *wire.Stack) ui.Value {
	switch status := *s.StackStatus; {
	case status == "CREATE_IN_PROGRESS":
		return ui.Badge("creating", ui.Busy)
	case status == "DELETE_IN_PROGRESS":
		return ui.Badge("deleting", ui.Busy)
	case status == "DELETE_COMPLETE":
		return ui.Badge("deleted", ui.Neutral)
	case status == "DELETE_FAILED":
		return ui.Badge("deletion failed", ui.Bad)
	case status == "CREATE_FAILED", strings.HasPrefix(status, "ROLLBACK"):
		return ui.Badge("creation failed", ui.Bad)
	}
	return ui.Value{}
}

// withoutGroup returns the health of a service whose group could not be read, is gone (nil) or gets no requests. It is
// the zero Value for other services.
func withoutGroup(g *autoscaling.AutoScalingGroup, err error) ui.Value {
	switch {
	case err != nil && !errors.Is(err, page.ErrNotFound):
		return ui.Value{Text: unknown, Tone: ui.Warning, Note: ui.Failed(err).Text}
	case g == nil:
		return ui.Value{Text: "not serving", Tone: ui.Bad, Note: "Its Auto Scaling group has been deleted."}
	case len(g.TargetGroupARNs) == 0:
		return ui.Value{Text: "not serving", Tone: ui.Bad, Note: "Its Auto Scaling group has no target group."}
	}
	return ui.Value{}
}

// badge returns the health of a service whose group is behind a load balancer.
func badge(h *scaling.Health) ui.Value {
	v := h.Summary()
	if v.Tone == ui.Good {
		v.Text = "serving"
	}
	return v
}

// fillHealth fills in the second column of rows whose IDs are those of stacks.
func (p pages) fillHealth(r *page.Request, rows []ui.Row) {
	byStack, listErr := page.Cached(r, "groups by stack", cache.Tables("autoscaling_group"),
		func() (map[string]string, error) {
			groups, err := scaling.List(r)
			byStack := map[string]string{}
			for n := range groups {
				byStack[scaling.Owner(&groups[n]).Stack] = *groups[n].AutoScalingGroupName
			}
			return byStack, err
		})
	var names []string
	for _, row := range rows {
		if name := byStack[row.ID]; name != "" {
			names = append(names, name)
		}
	}
	groups, err := scaling.Named(r, names)
	c := p.NewChecker(r)
	for _, row := range rows {
		health, g := &row.Cells[1], groups[byStack[row.ID]]
		if health.Text == "" { // the stack's status says nothing
			*health = withoutGroup(g, cmp.Or(listErr, err))
		}
		if health.Text == "" {
			*health = badge(c.Examine(g))
		}
	}
}

// failure says why a stack could not be created or deleted.
func failure(r *page.Request, s *service) ui.Notice {
	n := ui.Notice{Tone: ui.Bad, Title: "The service could not be created", Text: query.Val(s.StackStatusReason),
		Actions: []ui.Action{{Label: "Open the stack", URL: owner.StackLink(*s.StackId).URL}}}
	failed := "CREATE_FAILED"
	switch *s.StackStatus {
	case "DELETE_FAILED":
		n.Title, failed = "The service could not be deleted", "DELETE_FAILED"
	case "ROLLBACK_COMPLETE":
		n.Text = "Its resources have been deleted again. Delete the service to use its name for another attempt."
	}
	out, err := r.Call[wire.DescribeStackEventsOutput](&wire.DescribeStackEventsInput{StackName: s.StackId})
	if err != nil {
		n.Items = []ui.Value{ui.Text(ui.Failed(err).Text)}
	}
	for _, e := range out.StackEvents { // the newest first, so that the first failure remains
		if query.Val(e.ResourceStatus) == failed && query.Val(e.PhysicalResourceId) != *s.StackId {
			n.Items = []ui.Value{ui.Text(query.Val(e.LogicalResourceId) + ": " + query.Val(e.ResourceStatusReason))}
		}
	}
	return n
}
