// Package roles starts the parts that this process was asked to play.
//
// A front end (roles/frontend) serves the APIs, owns the store and decides
// (roles/frontend/control) what every node should be, which roles/plan says and
// roles/frontend/deliver sends; a node (roles/node) makes its host match. What is lost
// with a node is the business of roles/frontend/rescue.
//
// Hosts trust and call each other by roles/peer, and find each other by
// roles/peer/gossip; between the front end and the nodes of a zone may stand the
// zone's head (roles/cluster). What of all this is on a machine, roles/host puts
// together with its hypervisor and network, and roles/sim without any.
package roles

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"

	"eucad/net/outbound"
	"eucad/roles/config"
	"eucad/roles/frontend/gate"
	"eucad/roles/sim/devserver"
	"eucad/store/base/file"
	"eucad/store/base/platform"
)

// Run plays the roles of c until ctx ends or one of them fails.
func Run(ctx context.Context, c config.Config) error {
	if err := checkPlatform(c); err != nil {
		return err
	}
	outbound.Use(c.Proxy)
	defer tuneGC()()
	defer gate.KeepSpareProcessor()()
	// Secrets are in memory, and a core that somebody sends us would tell them.
	if err := platform.DisableCoreDumps(); err != nil {
		return fmt.Errorf("disable core dumps: %w", err)
	}
	if err := c.CheckChoices(); err != nil {
		return err
	}
	if c.Hypervisor != "sim" && devserver.IsStateDir(c.Dir) {
		return fmt.Errorf("%s belongs to eucad sim, whose reset would delete a real cloud; choose another --dir", c.Dir)
	}
	lock, err := file.LockStateDir(ctx, c.Dir)
	if err != nil {
		return err
	}
	defer lock.Close()
	for err = play(ctx, c); errors.Is(err, config.ErrRestart); err = play(ctx, c) {
		if ctx.Err() != nil {
			return nil
		}
		slog.Info("restarting the roles")
	}
	if errors.Is(err, fs.ErrPermission) && os.Geteuid() != 0 && c.Hypervisor != "sim" {
		return fmt.Errorf(
			"%w: guests and their networks need root; run eucad with sudo, or use --hypervisor sim", err,
		)
	}
	return err
}
