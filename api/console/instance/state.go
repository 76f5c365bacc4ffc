package instance

import (
	"net/url"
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

// confirmation returns a page that asks before an action on the selected instances, and the instances.
func confirmation(r *page.Request, form ui.Form) (*ui.Page, []wire.Instance, error) {
	ids, err := r.IDs()
	if err != nil {
		return nil, nil, err
	}
	instances, err := lookup.InstancesP(r, page.Members(url.Values{}, "InstanceId", ids))
	if err != nil {
		return nil, nil, err
	}
	if len(instances) == 1 {
		i := &instances[0]
		return &ui.Page{Title: form.Submit + " " + tag.Label(*i.InstanceId, i.Tags) + "?", Parent: linkTo(i), Form: &form},
			instances, nil
	}
	t := ui.Table{Label: "Instances", Columns: []string{"Name", "State"}}
	for _, i := range instances {
		t.Add("", ui.Named(*i.InstanceId, tag.Name(i.Tags)), ui.State(*i.State.Name))
	}
	return &ui.Page{Title: form.Submit + " these instances?", Parent: parent, Body: []ui.Component{t}, Form: &form},
		instances, nil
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
func batch(r *page.Request, action string, ids []string, pairs ...string) func(id string) error {
	call := func(ids ...string) error {
		_, err := r.Query(action, page.Members(page.Params(pairs...), "InstanceId", ids))
		return err
	}
	if len(ids) > 1 && call(ids...) == nil {
		return func(string) error { return nil }
	}
	return func(id string) error { return call(id) }
}

func start(r *page.Request) (page.Outcome, error) {
	return r.Each(r.Back(), "Starting", batch(r, "ec2:StartInstances", selected(r)))
}

func stopForm(r *page.Request) (*ui.Page, error) {
	p, instances, err := confirmation(r, ui.Form{Submit: "Stop", Permission: "ec2:StopInstances", Fields: []ui.Field{
		{Name: "Force", Label: "Power off at once", Type: ui.Checkbox,
			Help: "The guest does not shut down, and may lose data that it has not written yet."}}})
	if err != nil {
		return nil, err
	}
	p.Intro = "Volumes and private addresses stay. A public address is released unless it is an Elastic IP."
	if slices.ContainsFunc(instances, func(i wire.Instance) bool {
		return stateOf(&i) == cloud.Stopping && lookup.Hibernated(&i)
	}) {
		p.Form.Fields[0].Help += " An instance that is still hibernating loses its memory."
	}
	return p, nil
}

func stop(r *page.Request) (page.Outcome, error) {
	return r.Each(afterwards(r), "Stopping", batch(r, "ec2:StopInstances", selected(r), "Force", r.Value("Force")))
}

func rebootForm(r *page.Request) (*ui.Page, error) {
	p, _, err := confirmation(r, ui.Form{Submit: "Reboot", Permission: "ec2:RebootInstances"})
	if err != nil {
		return nil, err
	}
	p.Intro = "The guest shuts down and starts again. Its disks and addresses stay."
	return p, nil
}

func reboot(r *page.Request) (page.Outcome, error) {
	ids, err := r.IDs()
	if err != nil {
		return page.Outcome{}, err
	}
	instances, err := lookup.InstancesP(r, page.Members(url.Values{}, "InstanceId", ids))
	if err != nil {
		return page.Outcome{}, err
	}
	states := map[string]cloud.InstanceState{}
	for n := range instances {
		states[*instances[n].InstanceId] = stateOf(&instances[n])
	}
	running := slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return states[id] != cloud.Running })
	rebootOne := batch(r, "ec2:RebootInstances", running)
	return r.Each(afterwards(r), "Rebooting", func(id string) error {
		if states[id] != cloud.Running { // the API reports success for some of these, and does nothing
			return cloud.Faultf("IncorrectState", "The instance '%s' is %s and cannot be rebooted.", id, states[id])
		}
		return rebootOne(id)
	})
}

func terminateForm(r *page.Request) (*ui.Page, error) {
	p, instances, err := confirmation(r, ui.Form{Submit: "Terminate", Danger: true, Permission: "ec2:TerminateInstances"})
	if err != nil {
		return nil, err
	}
	p.Intro = "A terminated instance cannot be started again, and its instance store is erased."
	p.Body = append(p.Body, lookup.Termination(instances)...)
	spot := ui.Notice{Tone: ui.Warning, Title: "If a Spot request is persistent, it launches a replacement. Check:"}
	for _, i := range instances {
		if i.SpotInstanceRequestId != nil {
			spot.Items = append(spot.Items, ui.Resource(*i.SpotInstanceRequestId))
		}
	}
	if spot.Items != nil {
		p.Body = append(p.Body, spot)
	}
	return p, nil
}

func terminate(r *page.Request) (page.Outcome, error) {
	return r.Each(afterwards(r), "Terminating", batch(r, "ec2:TerminateInstances", selected(r)))
}
