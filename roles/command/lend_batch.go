package command

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
	"unicode"

	"github.com/urfave/cli/v3"

	"eucad/roles/node/lend"
)

var errBatchNeedsRoot = errors.New("only root can lend or reclaim a batch node; run this command with sudo")

// readBatchRule adds --lend-batch and --lend-rebind to a rule.
func readBatchRule(c *cli.Command, r *lend.Rule) error {
	if !c.Bool("lend-batch") {
		return nil
	}
	switch r.Rebind = c.String("lend-rebind"); {
	case r.IsSet():
		return errors.New("--lend-batch cannot be combined with --lend-windows or --lend-idle")
	case r.Rebind == "" && c.String("pci-devices") != "":
		return errors.New("--lend-batch with --pci-devices needs --lend-rebind, because batch jobs cannot use devices " +
			"that stay bound to vfio-pci")
	case r.Rebind != "" && (!filepath.IsAbs(r.Rebind) || strings.ContainsFunc(r.Rebind, unicode.IsSpace)):
		return fmt.Errorf("--lend-rebind must be an absolute path without spaces, not %q", r.Rebind)
	}
	r.Batch = lend.HostGate()
	return nil
}

// isBatchNode needs no state directory, unless eucad has not started since the host booted.
func isBatchNode(c *cli.Command) bool {
	if lend.HostGate().Enabled() {
		return true
	}
	s, _ := lend.ReadState(dir(c))
	return s.Batch
}

// lendBatchNode also works before eucad has started.
func lendBatchNode(ctx context.Context, c *cli.Command) error {
	var until time.Time
	if c.IsSet("for") {
		until = time.Now().Add(c.Duration("for"))
	}
	switch {
	case !c.IsSet("job"):
		return errors.New("a batch node opens only for the job that holds it; pass its ID with --job")
	case c.IsSet("for") && c.Duration("for") <= lend.WarnTime:
		return fmt.Errorf("--for must be more than %s, because a node takes no instances that close to the end",
			lend.WarnTime)
	case os.Geteuid() != 0:
		return errBatchNeedsRoot
	}
	g := lend.HostGate()
	if err := g.Grant(ctx, c.String("job"), until); err != nil {
		return err
	}
	if !isBatchNode(c) {
		warn(c, "warning: this takes effect only when eucad runs here with --lend-batch")
		if !c.Bool("json") {
			return nil
		}
	}
	return printLending(c, g.State(time.Now()))
}

func reclaimBatchNode(ctx context.Context, c *cli.Command) error {
	if os.Geteuid() != 0 {
		return errBatchNeedsRoot
	}
	g := lend.HostGate()
	err := g.Revoke()
	if err == nil && c.Bool("wait") {
		var killed []string
		if killed, err = g.Reclaim(ctx); len(killed) > 0 {
			warn(c, "warning: killed %s, which eucad did not evict", strings.Join(killed, ", "))
		}
	}
	if err != nil {
		return err
	}
	return printLending(c, g.State(time.Now()))
}
