package command

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"time"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
	"eucad/roles/command/slurm"
	"eucad/roles/node/lend"
)

// minBorrowIdle gives waiting fleets the time to find a new node.
const minBorrowIdle = time.Minute

func slurmCommand() *cli.Command {
	hook := slurm.Hook{Gate: lend.HostGate(), Slurm: slurm.Exec, Getenv: os.Getenv}
	return &cli.Command{
		Name:  "slurm",
		Usage: "borrow idle Slurm nodes for Spot instances",
		Commands: []*cli.Command{
			{
				Name: "borrow", ArgsUsage: "[-- SBATCH-OPTION…]",
				Usage: "keep as many placeholder jobs as Spot instances need",
				Description: "Run it as root on a front end that can submit jobs. It works until it is interrupted, and\n" +
					"leaves its placeholders running.",
				Flags: []cli.Flag{
					&cli.IntFlag{Name: "min", Usage: "hold `N` nodes even if they are empty"},
					&cli.IntFlag{Name: "max", Usage: "hold at most `N` nodes", DefaultText: "none; required"},
					&cli.DurationFlag{Name: "idle", Value: 5 * time.Minute,
						Usage: "return a node that has been empty for this `DURATION`"},
				},
				Action: runBorrower,
			},
			{Name: "prolog", Usage: "open this node for a placeholder, or empty it for any other job (Slurm's hook runs this)",
				Action: func(ctx context.Context, c *cli.Command) error { return hook.Prolog(ctx) }},
			{Name: "evict", Usage: "empty this node when Slurm preempts its placeholder (the placeholder runs this)",
				Action: func(ctx context.Context, c *cli.Command) error { return hook.Evict(ctx) }},
			{Name: "epilog", Usage: "empty this node when its placeholder has ended (Slurm's hook runs this)",
				Action: func(ctx context.Context, c *cli.Command) error { return hook.Epilog(ctx) }},
		},
	}
}

func runBorrower(ctx context.Context, c *cli.Command) error {
	client := admin.NewClient(dir(c))
	b := slurm.Borrower{Min: c.Int("min"), Max: c.Int("max"), Idle: c.Duration("idle"), Options: c.Args().Slice(),
		Slurm: slurm.Exec, Cloud: func(ctx context.Context) (state admin.Borrowing, err error) {
			err = client.Call(ctx, "GET", "/borrowing", &state)
			return state, err
		}}
	switch {
	case !c.IsSet("max") || b.Max < 0:
		return errors.New("set --max to the largest number of nodes to borrow")
	case b.Min < 0 || b.Min > b.Max:
		return fmt.Errorf("--min must be between 0 and --max, not %d", b.Min)
	case b.Idle < minBorrowIdle:
		return fmt.Errorf("--idle must be at least %s, not %s", minBorrowIdle, b.Idle)
	case os.Geteuid() != 0:
		return errors.New("only root's placeholders open a node; run this command with sudo")
	}
	err := b.Run(ctx)
	if errors.Is(err, exec.ErrNotFound) {
		return fmt.Errorf("%w; install Slurm's client commands on this host", err)
	}
	return err
}
