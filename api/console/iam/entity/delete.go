package entity

import (
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/store/cloud"
)

// A Cleanup returns the steps that must precede an entity's deletion, other than those for its policies.
type Cleanup func(*page.Request, *Entity) ([]Step, error)

// RegisterDelete adds the page that deletes an entity. intro says what the consequences are.
func (k Kind) RegisterDelete(o page.Router, intro string, cleanup Cleanup) {
	o.Form(k.Route("/delete"), func(r *page.Request) (*ui.Page, error) {
		e := k.Of(r)
		c := ui.Confirmation{Verb: "Delete", What: "the " + k.Noun() + " " + e.Name, Parent: e.Link(), Effect: intro}
		steps, err := e.deletion(r, cleanup)
		if err == nil {
			err = Check(r, steps)
		}
		switch {
		case cloud.FaultCode(err) == cloud.NoSuchEntity:
			return nil, err
		case err != nil:
			c.Effect, c.Body, c.Refused = "You cannot delete this "+k.Noun()+".", []ui.Component{ui.Failed(err)}, true
			return c.Page(), nil
		}
		c.Body = []ui.Component{Planned(steps)}
		p := c.Page()
		e.AddOwner(r, p)
		return p, nil
	}, func(r *page.Request) (page.Outcome, error) {
		e := k.Of(r)
		steps, err := e.deletion(r, cleanup)
		if err != nil {
			return page.Outcome{}, err
		}
		return Run(r, steps, page.Done(k.Index().URL, "Deleted the %s %s.", k.Noun(), e.Name), e.URL(""))
	})
}

// deletion removes the policies late, so that no Deny is lifted while the entity can still be used.
func (e Ref) deletion(r *page.Request, cleanup Cleanup) ([]Step, error) {
	found, err := e.Get(r)
	if err != nil {
		return nil, err
	}
	steps, err := cleanup(r, &found)
	if err != nil {
		return nil, err
	}
	attached, err := e.attached(r)
	if err != nil {
		return nil, err
	}
	for _, arn := range attached {
		steps = append(steps, found.Plan("Detach the policy "+NameOf(arn), e.detachInput(arn)))
	}
	inline, err := e.inline(r)
	for _, name := range inline {
		steps = append(steps, found.Plan("Delete the inline policy "+name, e.deleteInlineInput(name)))
	}
	return append(steps, found.Plan("Delete the "+e.Kind.Noun()+" "+e.Name, e.deleteInput())), err
}
