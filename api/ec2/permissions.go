package ec2

import (
	"eucad/api/authz"
	"eucad/api/ec2/action"
	"eucad/api/ec2/permission"
)

// permissions joins the declarations of all families.
func permissions(e *action.Env) authz.Declarations {
	all := permission.Declarations(e)
	return all
}
