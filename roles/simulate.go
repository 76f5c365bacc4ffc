package roles

import (
	"context"

	"eucad/roles/frontend/gate"
	"eucad/roles/sim/devserver"
)

// Simulate is devserver.Run, with the runtime tuned as for any other role.
func Simulate(ctx context.Context, o devserver.Options, use func(context.Context, *devserver.Server) error) error {
	defer tuneGC()()
	defer gate.KeepSpareProcessor()()
	return devserver.Run(ctx, o, use)
}
