package ec2_test

import (
	"cmp"

	"eucad/api/ec2"
	"eucad/api/ec2/action"
	"eucad/api/service"
)

// bareService returns the actions without the loops, to list them or to measure them alone. e may be nil.
func bareService(e *action.Env) *service.Service {
	return new(ec2.New(service.Deps{}, cmp.Or(e, new(action.Env)), nil))
}
