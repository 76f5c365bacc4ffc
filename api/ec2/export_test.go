package ec2

import (
	"eucad/api/ec2/action"
	"eucad/api/query"
)

// Service returns the actions without the loops, to list them or to measure them alone.
func Service(e *action.Env) *query.Service { return New(e, "").API.(*query.Service) }

// Rules are the tables of permissions.
var Rules = rules
