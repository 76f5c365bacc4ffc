package lookup

import (
	"time"

	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store/cloud"
)

// Checks are the results of the status checks of some instances or volumes.
type Checks struct {
	byID map[string]check
	err  error // why there are none
}

type check struct {
	status  string // as the API names it
	reasons []ui.Value
}

// InstanceChecks calls DescribeInstanceStatus.
func InstanceChecks(r *page.Request, ids ...string) Checks {
	if len(ids) == 0 {
		return Checks{}
	}
	out, err := r.Call[wire.DescribeInstanceStatusOutput](&wire.DescribeInstanceStatusInput{InstanceIds: ids})
	all := Checks{map[string]check{}, err}
	for _, s := range out.InstanceStatuses {
		c := check{status: *s.SystemStatus.Status, reasons: Impairments(&s)}
		if c.reasons != nil {
			c.status = "impaired"
		}
		all.byID[*s.InstanceId] = c
	}
	return all
}

// Impairments returns why an instance fails its status checks, or nil.
func Impairments(s *wire.InstanceStatus) (reasons []ui.Value) {
	add := func(text string, since *time.Time) {
		reasons = append(reasons, reason(text, ui.Time(query.Val(since))))
	}
	if host, guest := s.SystemStatus, s.InstanceStatus; *host.Status == "impaired" {
		add("The instance's host is unreachable.", host.Details[0].ImpairedSince)
	} else if *guest.Status == "impaired" {
		add("The guest does not respond.", guest.Details[0].ImpairedSince)
	}
	if ebs := s.AttachedEbsStatus; *ebs.Status == "impaired" {
		add("An attached volume cannot complete I/O.", ebs.Details[0].ImpairedSince)
	}
	return reasons
}

// InstanceStates returns the badges of at most page.PageSize instances, as their own pages show them.
func InstanceStates(r *page.Request, instances ...wire.Instance) []ui.Value {
	var running []string
	for _, i := range instances {
		if *i.State.Name == string(cloud.Running) {
			running = append(running, *i.InstanceId)
		}
	}
	checks := InstanceChecks(r, running...)
	return service.Convert(instances, func(i *wire.Instance) ui.Value {
		return checks.State(*i.InstanceId, *i.State.Name)
	})
}

// VolumeChecks calls DescribeVolumeStatus.
func VolumeChecks(r *page.Request, ids ...string) Checks {
	if len(ids) == 0 {
		return Checks{}
	}
	out, err := r.Call[wire.DescribeVolumeStatusOutput](&wire.DescribeVolumeStatusInput{VolumeIds: ids})
	all := Checks{map[string]check{}, err}
	for _, s := range out.VolumeStatuses {
		c := check{status: *s.VolumeStatus.Status}
		for _, e := range s.Events {
			c.reasons = append(c.reasons, reason(query.Val(e.Description), ui.Time(query.Val(e.NotBefore))))
		}
		all.byID[*s.VolumeId] = c
	}
	return all
}

func reason(text string, since ui.Value) ui.Value {
	v := ui.Text(text)
	if since.Text != "" {
		v.Note = "Since " + since.Text
	}
	return v
}

// State returns the badge for a resource's state. It is green only if the checks are known to have passed.
func (all Checks) State(id, state string) ui.Value {
	v := ui.State(state)
	switch c := all.byID[id]; {
	case v.Tone != ui.Good:
	case all.err != nil:
		v.Tone, v.Note = ui.Neutral, "Status unknown"
	case c.status == "impaired":
		return ui.Badge(state+", impaired", ui.Bad)
	case c.reasons != nil:
		return ui.Badge(state+", warning", ui.Warning)
	}
	return v
}

// Notice returns what is wrong with a resource, or why that is not known. It returns nil if all is well.
func (all Checks) Notice(id string) ui.Component {
	switch c := all.byID[id]; {
	case all.err != nil:
		n := ui.Failed(all.err)
		n.Title = "Status unknown"
		return n
	case c.status == "impaired":
		return ui.Notice{Tone: ui.Bad, Title: "A status check failed", Items: c.reasons}
	case c.reasons != nil:
		return ui.Notice{Tone: ui.Warning, Title: "Status events", Items: c.reasons}
	}
	return nil
}
