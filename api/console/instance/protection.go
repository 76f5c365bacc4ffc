package instance

import (
	"strconv"
	"strings"

	"eucad/api/console/page"
	"eucad/api/console/tag"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/store/cloud"
)

// A protection makes requests to terminate an instance fail, or those to stop it.
type protection struct {
	attribute         string
	label, noun, verb string
}

var (
	fromTermination = protection{"disableApiTermination", "Protect from termination", "termination", "terminate"}
	fromStop        = protection{"disableApiStop", "Protect from being stopped", "stop", "stop or hibernate"}
)

func (p protection) isOn(r *page.Request, id string) (bool, error) {
	out, err := r.Call[wire.DescribeInstanceAttributeOutput](
		&wire.DescribeInstanceAttributeInput{InstanceId: &id, Attribute: &p.attribute})
	value := out.DisableApiTermination
	if p == fromStop {
		value = out.DisableApiStop
	}
	return query.Val(query.Val(value).Value), err
}

func (p protection) value(r *page.Request, id string) ui.Value {
	on, err := p.isOn(r, id)
	if err != nil {
		return ui.Text(ui.Failed(err).Title)
	}
	return ui.YesNo(on)
}

// warn adds the instances that are protected to a question, which has no button if all are. A user who may not read
// the attribute learns of it from explain.
func (p protection) warn(r *page.Request, c *ui.Confirmation, instances []wire.Instance) {
	if !r.May("ec2:DescribeInstanceAttribute") {
		return
	}
	n := ui.Notice{Tone: ui.Warning, Title: "Protected by " + p.noun + " protection",
		Text: "You cannot " + p.verb + " these instances until you turn the protection off:"}
	for _, i := range instances {
		if on, _ := p.isOn(r, *i.InstanceId); on {
			change := r.Action("Change protection", linkTo(&i).URL+"/protection", modify)
			n.Items = append(n.Items, ui.List(ui.Named(*i.InstanceId, tag.Name(i.Tags)), ui.Buttons(change)))
		}
	}
	if n.Items != nil {
		c.Body, c.Refused = append([]ui.Component{n}, c.Body...), len(n.Items) == len(instances)
	}
}

// explain returns err, but in the console's words if a protection has caused it.
func explain(err error) error {
	for _, p := range []protection{fromTermination, fromStop} {
		if cloud.FaultCode(err) != "" && strings.Contains(ui.Failed(err).Text, p.attribute) {
			return page.Reworded(err,
				"The instance has "+p.noun+" protection. Turn it off with Change protection on its page.")
		}
	}
	return err
}

func protectionForm(r *page.Request) (*ui.Page, error) {
	i, err := fromPath(r)
	if err != nil {
		return nil, err
	}
	form := &ui.Form{Submit: "Save", Permission: modify}
	result := &ui.Page{Title: "Change protection", Parent: linkTo(i), Form: form}
	for _, p := range []protection{fromTermination, fromStop} {
		on, err := p.isOn(r, *i.InstanceId)
		if err != nil { // saving an unchecked box would turn the protection off
			result.Body, result.Form = []ui.Component{ui.Failed(err)}, nil
			break
		}
		form.Fields = append(form.Fields, ui.Field{Name: p.attribute, Label: p.label, Type: ui.Checkbox,
			Value: strconv.FormatBool(on), Help: "Requests to " + p.verb + " the instance fail until you turn this off."})
	}
	return result, nil
}

func changeProtection(r *page.Request) (page.Outcome, error) {
	id := r.PathValue("id")
	for _, p := range []protection{fromTermination, fromStop} { // a call changes only one attribute
		if !r.Edited(p.attribute) {
			continue
		}
		err := r.Exec(&wire.ModifyInstanceAttributeInput{InstanceId: &id, Attribute: &p.attribute,
			Value: new(strconv.FormatBool(r.Checked(p.attribute)))})
		if err != nil {
			return page.Outcome{}, page.InField(p.attribute, err)
		}
	}
	return page.Done(ui.Resource(id).URL, "Saved the protection."), nil
}
