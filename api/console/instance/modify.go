package instance

import (
	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/store/cloud"
)

const modify = "ec2:ModifyInstanceAttribute"

// needsStop says why a setting that needs a stopped instance cannot be changed now. It is nil if it can.
func needsStop(r *page.Request, i *wire.Instance, setting string) []ui.Component {
	n := ui.Notice{Tone: ui.Warning}
	switch state := stateOf(i); {
	case state != cloud.Stopped:
		n.Text = "The instance is " + string(state) + ". Its " + setting + " can be changed only while it is stopped."
		if state == cloud.Running {
			n.Actions = []ui.Action{stopAction(r, *i.InstanceId)}
		}
	case lookup.Hibernated(i):
		n.Text = "The instance is hibernated. To change its " + setting +
			", start it and then stop it, which ends its programs."
		n.Actions = []ui.Action{startAction(r, *i.InstanceId)}
	default:
		return nil
	}
	return []ui.Component{n}
}

func typeForm(r *page.Request) (*ui.Page, error) {
	i, err := fromPath(r)
	if err != nil {
		return nil, err
	}
	p := &ui.Page{Title: "Change instance type", Parent: linkTo(i)}
	if p.Body = needsStop(r, i, "type"); p.Body != nil {
		return p, nil
	}
	field, err := lookup.TypeField(r, query.Val(i.Architecture), query.Val(i.VirtualizationType))
	lookup.Preset(&field, *i.InstanceType)
	p.Form = &ui.Form{Submit: "Save", Permission: modify, Fields: []ui.Field{field}}
	return p, err
}

func changeType(r *page.Request) (page.Outcome, error) {
	id, name := r.PathValue("id"), r.Value("InstanceType")
	if name == "" {
		return page.Outcome{}, page.Invalid("InstanceType", "Choose a type.")
	}
	err := r.Exec(&wire.ModifyInstanceAttributeInput{InstanceId: &id, InstanceType: &wire.AttributeValue{Value: &name}})
	return page.Done(ui.Resource(id).URL, "Changed the type to %s.", name), err
}

// groupsPermission returns the action that changes the groups of an instance's primary interface.
// ModifyInstanceAttribute refuses an instance with several interfaces.
func groupsPermission(i *wire.Instance) string {
	if len(i.NetworkInterfaces) > 1 {
		return "ec2:ModifyNetworkInterfaceAttribute"
	}
	return modify
}

func groupsForm(r *page.Request) (*ui.Page, error) {
	i, err := fromPath(r)
	if err != nil {
		return nil, err
	}
	if len(i.NetworkInterfaces) == 0 {
		return nil, cloud.Faultf("IncorrectInstanceState", "The instance '%s' has no network interface.", *i.InstanceId)
	}
	field, err := lookup.GroupsField(r, query.Val(i.VpcId))
	var current []string
	for _, g := range i.SecurityGroups {
		current = append(current, query.Val(g.GroupId))
	}
	lookup.SetGroups(&field, current)
	return &ui.Page{Title: "Change security groups", Parent: linkTo(i),
		Intro: "The groups apply to the primary network interface, at once.",
		Form:  &ui.Form{Submit: "Save", Permission: groupsPermission(i), Fields: []ui.Field{field}}}, err
}

func changeGroups(r *page.Request) (page.Outcome, error) {
	i, err := fromPath(r)
	if err != nil {
		return page.Outcome{}, err
	}
	groups := lookup.PostedGroups(r)
	if len(groups) == 0 {
		return page.Outcome{}, page.Invalid(lookup.GroupsName, "Choose at least one security group.")
	}
	if len(i.NetworkInterfaces) > 1 {
		err = r.Exec(&wire.ModifyNetworkInterfaceAttributeInput{Groups: groups,
			NetworkInterfaceId: i.NetworkInterfaces[0].NetworkInterfaceId})
	} else {
		err = r.Exec(&wire.ModifyInstanceAttributeInput{InstanceId: i.InstanceId, Groups: groups})
	}
	return page.Done(linkTo(i).URL, "Changed the security groups."), err
}
