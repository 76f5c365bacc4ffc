package instance

import (
	"path"

	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
)

const (
	associateProfile = "ec2:AssociateIamInstanceProfile"
	replaceProfile   = "ec2:ReplaceIamInstanceProfileAssociation"
)

func profileName(i *wire.Instance) string {
	if i.IamInstanceProfile == nil {
		return ""
	}
	return path.Base(query.Val(i.IamInstanceProfile.Arn))
}

func roleAction(r *page.Request, i *wire.Instance) ui.Action {
	if i.IamInstanceProfile == nil {
		return r.Action("Attach role", linkTo(i).URL+"/role", associateProfile)
	}
	return r.Action("Change role", linkTo(i).URL+"/role", replaceProfile)
}

func roleForm(r *page.Request) (*ui.Page, error) {
	i, err := fromPath(r)
	if err != nil {
		return nil, err
	}
	f, err := lookup.ProfileField(r)
	if f.Value = profileName(i); f.Type == ui.Select && !f.Offers(f.Value) { // saving must not detach it unasked
		f.Options = append(f.Options, ui.Options(f.Value)...)
	}
	return &ui.Page{Title: roleAction(r, i).Label, Parent: linkTo(i),
		Intro: "A role is attached through its instance profile. The page Roles creates both, with the same name.",
		Form:  &ui.Form{Submit: "Save", Fields: []ui.Field{f}}}, err
}

func changeRole(r *page.Request) (page.Outcome, error) {
	i, err := fromPath(r)
	if err != nil {
		return page.Outcome{}, err
	}
	name, home := r.Value("IamInstanceProfile"), linkTo(i).URL
	attached := page.Done(home, "Attached the instance profile %s.", name)
	switch profileName(i) {
	case name:
		return page.Done(home, "The role is unchanged."), nil
	case "":
		return attached, r.Exec(&wire.AssociateIamInstanceProfileInput{InstanceId: i.InstanceId,
			IamInstanceProfile: &wire.IamInstanceProfileSpecification{Name: &name}})
	}
	out, err := r.Call[wire.DescribeIamInstanceProfileAssociationsOutput](
		&wire.DescribeIamInstanceProfileAssociationsInput{
			Filters: lookup.Filters("instance-id", *i.InstanceId, "state", "associating,associated")})
	if err != nil {
		return page.Outcome{}, err
	} else if len(out.IamInstanceProfileAssociations) == 0 {
		return page.Outcome{}, page.Invalid("IamInstanceProfile", "The role has just been detached. Try again.")
	}
	id := *out.IamInstanceProfileAssociations[0].AssociationId
	if name == "" {
		return page.Done(home, "Detached the role."), r.Exec(&wire.DisassociateIamInstanceProfileInput{AssociationId: &id})
	}
	return attached, r.Exec(&wire.ReplaceIamInstanceProfileAssociationInput{AssociationId: &id,
		IamInstanceProfile: &wire.IamInstanceProfileSpecification{Name: &name}})
}
