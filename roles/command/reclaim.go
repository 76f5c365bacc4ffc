package command

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"eucad/roles/command/deploy"
	"eucad/roles/config"
	"eucad/roles/node/lend"
	"eucad/store/base/clock"
	"eucad/store/cloud"
)

func reclaimNode(ctx context.Context, c *cli.Command, shutDown ShutDownFunc) error {
	switch {
	case isBatchNode(c):
		return reclaimBatchNode(ctx, c)
	case !c.Bool("wait"):
		return setReclaimed(ctx, c, true)
	}
	_, notLent := readLending(dir(c))
	if notLent == nil {
		return emptyWorkstation(ctx, c, shutDown)
	}
	// This may be a batch node whose eucad has never started, which must not fail a job's hook.
	if guests, err := lend.HostGate().Guests(); err != nil || len(guests) > 0 || daemonRuns(dir(c)) {
		return errors.Join(notLent, err)
	}
	return reclaimBatchNode(ctx, c)
}

// emptyWorkstation reclaims a workstation, and waits until it has no guest.
func emptyWorkstation(ctx context.Context, c *cli.Command, shutDown ShutDownFunc) error {
	dir := dir(c)
	if err := lend.SetReclaimed(dir, true); err != nil {
		return err
	}
	for start, heard := time.Now(), time.Now(); time.Since(start) < lend.ReclaimTime; {
		if s, empty := lend.ReclaimedAndEmpty(dir); empty {
			return printLending(c, s)
		}
		if daemonRuns(dir) {
			heard = time.Now()
		} else if time.Since(heard) > lend.DaemonTimeout && shutDown != nil {
			return shutDownReclaimed(ctx, c, shutDown)
		}
		if !clock.Sleep(ctx, clock.System, 100*time.Millisecond) {
			break
		}
	}
	return errors.New("the workstation is reclaimed, but eucad has not confirmed that it is empty; it evicts only " +
		"Spot instances, so drain the node, or see journalctl -u eucad")
}

func shutDownReclaimed(ctx context.Context, c *cli.Command, shutDown ShutDownFunc) error {
	conf, _ := deploy.ReadConf() // there may be none
	cfg := config.Default()
	cfg.Dir, cfg.Libvirt = dir(c), conf.Get(deploy.Variable("libvirt"))
	clean, forced, err := shutDown(ctx, cfg)
	if err != nil {
		return fmt.Errorf("eucad is not running, and its guests cannot be shut down: %w", err)
	}
	if all := append(clean, forced...); len(all) > 0 {
		warn(c, "warning: shut down %s without notice, because eucad is not running", strings.Join(all, ", "))
	}
	return printLending(c, cloud.Lending{State: cloud.LendingClosed, Reason: lend.Reclaimed})
}
