package role

import (
	"cmp"
	"fmt"
	"strings"

	"eucad/api/console/iam/entity"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/iam/wire"
)

// The values of the field Trust.
const (
	trustInstances = "instances"
	trustAccount   = "account"
	trustCustom    = "custom"
)

const (
	accountDigits = 12
	ec2Principal  = "ec2.amazonaws.com"
)

func trustDocument(principalType, principal string) string {
	return entity.Indent(fmt.Sprintf(`{"Version": "2012-10-17", "Statement": [{"Effect": "Allow", `+
		`"Principal": {%q: %q}, "Action": "sts:AssumeRole"}]}`, principalType, principal))
}

func accountTrust(account string) string {
	return trustDocument("AWS", "arn:aws:iam::"+account+":root")
}

func createForm(r *page.Request) (*ui.Page, error) {
	trust := ui.Field{Name: "Trust", Label: "Who may assume it", Type: ui.Radios,
		Value: cmp.Or(r.Value("Trust"), trustInstances),
		Options: []ui.Option{{Value: trustInstances, Label: "EC2 instances"},
			{Value: trustAccount, Label: "Another account"}, {Value: trustCustom, Label: "Custom trust policy"}}}
	var dependent []ui.Field
	switch trust.Value {
	case trustInstances:
		trust.Help = "An instance profile with the role's name is created too. Choose it when you launch an instance."
	case trustAccount:
		dependent = []ui.Field{{Name: "Account", Label: "Account ID", Required: true,
			Causes: []string{"MalformedPolicyDocument"},
			Help:   "That account's own policies decide which of its users may assume the role."}}
	default:
		dependent = []ui.Field{entity.DocumentField(accountTrust(r.Session.Viewer.Account))}
	}
	fields := append([]ui.Field{entity.NameField("RoleName"), {Name: "Description", Label: "Description"}, trust},
		dependent...)
	return &ui.Page{Title: "Create role", Parent: kind.Index(), Form: &ui.Form{Submit: "Create", Dynamic: true,
		Permission: "iam:CreateRole", Fields: append(fields, entity.PermissionsField(""))}}, nil
}

func create(r *page.Request) (page.Outcome, error) {
	name, err := entity.PostedName(r, "RoleName")
	if err != nil {
		return page.Outcome{}, err
	}
	role := kind.New(r, name)
	var trust string
	var profile []entity.Step
	switch r.Value("Trust") {
	case trustInstances:
		trust, profile = trustDocument("Service", ec2Principal), profileCreation(r, role.Ref)
		pass := entity.Step{Action: "iam:PassRole", On: role} // AddRoleToInstanceProfile needs it too
		pass.Keys.Add("iam:PassedToService", ec2Principal)
		if err := entity.Check(r, []entity.Step{pass}); err != nil {
			return page.Outcome{}, err
		}
		if r.Exec(&wire.GetInstanceProfileInput{InstanceProfileName: &name}) == nil { // the role would be left without one
			return page.Outcome{}, page.Invalid("RoleName", "A role or an instance profile with this name already exists.")
		}
	case trustAccount:
		account := r.Value("Account")
		if len(account) != accountDigits || strings.Trim(account, "0123456789") != "" {
			return page.Outcome{}, page.Invalid("Account", "An account ID has %d digits.", accountDigits)
		}
		trust = accountTrust(account)
	default:
		trust = r.Text("PolicyDocument")
	}
	steps := append([]entity.Step{role.Plan("Create the role "+name, &wire.CreateRoleInput{RoleName: &name,
		AssumeRolePolicyDocument: &trust, Description: r.Optional("Description")})}, role.Grant(r)...)
	return entity.Run(r, append(steps, profile...), page.Done(role.URL(""), "Created the role %s.", role.Name),
		role.URL(""))
}

func profileCreation(r *page.Request, role entity.Ref) []entity.Step {
	profile := &entity.Entity{ARN: entity.ARN(r, "instance-profile", role.Name)}
	return []entity.Step{
		profile.Plan("Create the instance profile "+role.Name,
			&wire.CreateInstanceProfileInput{InstanceProfileName: &role.Name}),
		profile.Plan("Add the role to the instance profile",
			&wire.AddRoleToInstanceProfileInput{InstanceProfileName: &role.Name, RoleName: &role.Name}),
	}
}
