// Package iam has the console's pages for IAM, in one package for each type of resource.
package iam

import (
	"eucad/api/console/iam/group"
	"eucad/api/console/iam/policy"
	"eucad/api/console/iam/role"
	"eucad/api/console/iam/user"
	"eucad/api/console/page"
)

// Register adds the pages.
func Register(o page.Router) {
	user.Register(o)
	group.Register(o)
	role.Register(o)
	policy.Register(o)
}
