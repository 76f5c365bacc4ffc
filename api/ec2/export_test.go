package ec2

import (
	"cmp"

	"eucad/api/ec2/action"
	"eucad/api/query"
)

// Service returns the actions without the loops, to list them or to measure them alone. e may be nil.
func Service(e *action.Env) *query.Service {
	return New(cmp.Or(e, new(action.Env)), "").API.(*query.Service)
}

// Rules are the tables of permissions.
var Rules = rules
