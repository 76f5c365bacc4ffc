package lookup

import (
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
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
		c := check{status: *s.SystemStatus.Status}
		if c.status == "impaired" {
			c.reasons = append(c.reasons, reason("The instance's host is unreachable.",
				ui.Time(query.Val(s.SystemStatus.Details[0].ImpairedSince))))
		} else if guest := s.InstanceStatus; *guest.Status == "impaired" {
			c.status, c.reasons = "impaired", append(c.reasons, reason("The guest does not respond.",
				ui.Time(query.Val(guest.Details[0].ImpairedSince))))
		}
		if ebs := s.AttachedEbsStatus; *ebs.Status == "impaired" {
			c.status, c.reasons = "impaired", append(c.reasons, reason("An attached volume cannot complete I/O.",
				ui.Time(query.Val(ebs.Details[0].ImpairedSince))))
		}
		all.byID[*s.InstanceId] = c
	}
	return all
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
