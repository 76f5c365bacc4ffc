package roles

import (
	"context"
	"slices"
	"strings"

	"eucad/roles/config"
	"eucad/roles/frontend/database"
	"eucad/roles/host"
	"eucad/roles/sim"
	"eucad/store/backup"
)

// checkPlatform accepts every role.
func checkPlatform(config.Config) error { return nil }

// play runs the roles of c once. Where a front end's store is may change between two calls.
func play(ctx context.Context, c config.Config) error {
	defer host.ServeReport(c)()
	role := strings.Join(c.Roles, ",")
	if role == "all" || slices.Contains(c.Roles, "cluster") {
		if err := config.CheckPoolExists(c.Volumes); err != nil {
			return err
		}
	}
	if role != "all" && role != "frontend" {
		if c.PeerListen == "" {
			c.PeerListen = "0.0.0.0:8774"
		}
		return host.RunRemote(ctx, c)
	}
	if err := host.JoinFrontEnd(ctx, c); err != nil {
		return err
	}
	if err := database.Prepare(ctx, &c); err != nil {
		return err
	}
	if err := host.CheckNewStore(c); err != nil {
		return err
	}
	defer keepReserves(c)()
	if c.Database == "" {
		if err := backup.RefuseOldStore(ctx, c.Dir); err != nil {
			return err
		}
	}
	switch {
	case role == "frontend":
		return host.RunFrontEnd(ctx, c)
	case c.Hypervisor == "sim" && host.IsWholeSimulator(c):
		return sim.Run(ctx, c)
	case c.Database != "":
		return host.RunHalves(ctx, c)
	}
	return host.Run(ctx, c)
}
