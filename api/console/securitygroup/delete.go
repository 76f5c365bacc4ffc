package securitygroup

import (
	"eucad/api/console/nic"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
)

const defaultStays = "A default group is deleted only with its VPC."

func deleteForm(r *page.Request) (*ui.Page, error) {
	ids, err := r.IDs()
	if err != nil {
		return nil, err
	}
	c := ui.Confirmation{Verb: "Delete", What: "security groups", Parent: parent, Permission: "ec2:DeleteSecurityGroup",
		Lead: "This deletes these groups with their rules:"}
	for _, id := range ids {
		g, err := load(r, id)
		if err != nil {
			return nil, err
		}
		c.Items = append(c.Items, link(&g.SecurityGroup))
		if notice, ok := g.obstacles(r); ok {
			c.Body = append(c.Body, notice)
		}
	}
	return c.Page(), nil
}

// obstacles says why g cannot be deleted, if that is so.
func (g *group) obstacles(r *page.Request) (ui.Notice, bool) {
	n := ui.Notice{Tone: ui.Warning, Title: query.Val(g.GroupName) + " cannot be deleted", Text: defaultStays}
	if g.isDefault() {
		return n, true
	}
	owners, err := nic.Owners(r, "group-id", g.id)
	if err != nil {
		return ui.Failed(err), true
	}
	n.Text = "First remove it from the instances that use it, and delete the rules of other groups that name it:"
	n.Items = append(owners, g.referrers()...)
	return n, len(n.Items) > 0
}

func remove(r *page.Request) (page.Outcome, error) {
	return r.Each(parent.URL, "Deleted",
		func(id string) error { return r.Exec(&wire.DeleteSecurityGroupInput{GroupId: &id}) })
}
