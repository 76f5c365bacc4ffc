package instance

import (
	"slices"

	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/tag"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/store/cloud"
)

// These return the button for one instance or, if id is "", for the selected rows.

func startAction(r *page.Request, id string) ui.Action {
	return r.Action("Start", page.URL("/instances/start", "id", id), "ec2:StartInstances").Immediate()
}

func stopAction(r *page.Request, id string) ui.Action {
	return r.Action("Stop", page.URL("/instances/stop", "id", id), "ec2:StopInstances")
}

func rebootAction(r *page.Request, id string) ui.Action {
	return r.Action("Reboot", page.URL("/instances/reboot", "id", id), "ec2:RebootInstances")
}

func terminateAction(r *page.Request, id string) ui.Action {
	return r.Action("Terminate", page.URL("/instances/terminate", "id", id), "ec2:TerminateInstances").As(ui.Danger)
}

// about returns c as a question about the selected instances, and the instances.
func about(r *page.Request, c ui.Confirmation) (ui.Confirmation, []wire.Instance, error) {
	ids, err := r.IDs()
	if err != nil {
		return c, nil, err
	}
	instances, err := lookup.Instances(r, wire.DescribeInstancesInput{InstanceIds: ids})
	if len(instances) == 1 {
		i := &instances[0]
		c.What, c.Parent = tag.Label(*i.InstanceId, i.Tags), linkTo(i)
		return c, instances, err
	}
	t := ui.Table{Label: "Instances", Columns: []string{"Name", "State"}}
	for n, state := range lookup.InstanceStates(r, instances...) {
		t.Add("", ui.Named(*instances[n].InstanceId, tag.Name(instances[n].Tags)), state)
	}
	c.What, c.Parent, c.Body = "these instances", parent, []ui.Component{t}
	return c, instances, err
}

// selected returns the request's IDs, or none if page.Request.Each will refuse them.
func selected(r *page.Request) []string {
	ids, _ := r.IDs()
	return ids
}

// afterwards returns the URL that follows a confirmed action.
func afterwards(r *page.Request) string {
	if ids := selected(r); len(ids) == 1 {
		return ui.Resource(ids[0]).URL
	}
	return parent.URL
}

// batch calls an action for all ids at once, because the API allows few calls a second, and returns a function for
// page.Request.Each. One instance can fail the whole call, so the function then tries each instance alone.
func batch(r *page.Request, ids []string, input func(ids []string) any) func(id string) error {
	if len(ids) > 1 && r.Exec(input(ids)) == nil {
		return func(string) error { return nil }
	}
	return func(id string) error { return explain(r.Exec(input([]string{id}))) }
}

func start(r *page.Request) (page.Outcome, error) {
	return r.Each(r.Back(), "Starting", batch(r, selected(r), func(ids []string) any {
		return &wire.StartInstancesInput{InstanceIds: ids}
	}))
}

func stopForm(r *page.Request) (*ui.Page, error) {
	c, instances, err := about(r, ui.Confirmation{Verb: "Stop", Permission: "ec2:StopInstances", Fields: []ui.Field{
		{Name: "Force", Label: "Power off at once", Type: ui.Checkbox,
			Help: "The guest does not shut down, and may lose data that it has not written yet."}}})
	if err != nil {
		return nil, err
	}
	c.Effect = "Volumes and private addresses stay. A public address is released unless it is an Elastic IP."
	if slices.ContainsFunc(instances, func(i wire.Instance) bool {
		return stateOf(&i) == cloud.Stopping && lookup.Hibernated(&i)
	}) {
		c.Fields[0].Help += " An instance that is still hibernating loses its memory."
	}
	fromStop.warn(r, &c, instances)
	return c.Page(), nil
}

func stop(r *page.Request) (page.Outcome, error) {
	return r.Each(afterwards(r), "Stopping", batch(r, selected(r), func(ids []string) any {
		return &wire.StopInstancesInput{InstanceIds: ids, Force: new(r.Checked("Force"))}
	}))
}

func rebootForm(r *page.Request) (*ui.Page, error) {
	c, _, err := about(r, ui.Confirmation{Verb: "Reboot", Permission: "ec2:RebootInstances",
		Effect: "The guest shuts down and starts again. Its disks and addresses stay."})
	return c.Page(), err
}

func reboot(r *page.Request) (page.Outcome, error) {
	ids, err := r.IDs()
	if err != nil {
		return page.Outcome{}, err
	}
	instances, err := lookup.Instances(r, wire.DescribeInstancesInput{InstanceIds: ids})
	if err != nil {
		return page.Outcome{}, err
	}
	states := map[string]cloud.InstanceState{}
	for n := range instances {
		states[*instances[n].InstanceId] = stateOf(&instances[n])
	}
	running := slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return states[id] != cloud.Running })
	rebootOne := batch(r, running, func(ids []string) any {
		return &wire.RebootInstancesInput{InstanceIds: ids}
	})
	return r.Each(afterwards(r), "Rebooting", func(id string) error {
		if states[id] != cloud.Running { // the API reports success for some of these, and does nothing
			return cloud.Faultf("IncorrectState", "The instance '%s' is %s and cannot be rebooted.", id, states[id])
		}
		return rebootOne(id)
	})
}

func terminateForm(r *page.Request) (*ui.Page, error) {
	c, instances, err := about(r, ui.Confirmation{Verb: "Terminate", Permission: "ec2:TerminateInstances"})
	if err != nil {
		return nil, err
	}
	c.Effect = "A terminated instance cannot be started again, and its instance store is erased."
	c.Body = append(c.Body, lookup.Termination(instances)...)
	spot := ui.Notice{Tone: ui.Warning, Title: "If a Spot request is persistent, it launches a replacement. Check:"}
	for _, i := range instances {
		if i.SpotInstanceRequestId != nil {
			spot.Items = append(spot.Items, ui.Resource(*i.SpotInstanceRequestId))
		}
	}
	if spot.Items != nil {
		c.Body = append(c.Body, spot)
	}
	fromTermination.warn(r, &c, instances)
	return c.Page(), nil
}

func terminate(r *page.Request) (page.Outcome, error) {
	return r.Each(afterwards(r), "Terminating", batch(r, selected(r), func(ids []string) any {
		return &wire.TerminateInstancesInput{InstanceIds: ids}
	}))
}
