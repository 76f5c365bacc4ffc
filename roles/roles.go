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
	"strings"

	"golang.org/x/sys/unix"

	"eucad/roles/config"
	"eucad/roles/frontend/database"
	"eucad/roles/host"
	"eucad/roles/sim"
)

// Run plays the roles of c until ctx ends or one of them fails.
func Run(ctx context.Context, c config.Config) error {
	defer tuneGC()()
	// Secrets are in memory, and a core that somebody sends us would tell them.
	if err := unix.Prctl(unix.PR_SET_DUMPABLE, 0, 0, 0, 0); err != nil {
		return fmt.Errorf("disable core dumps: %w", err)
	}
	if err := c.CheckChoices(); err != nil {
		return err
	}
	lock, err := host.Lock(ctx, c.Dir)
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

// play runs the roles of c once. Where a front end's store is may change between two calls.
func play(ctx context.Context, c config.Config) error {
	role := strings.Join(c.Roles, ",")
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
