package command

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"path/filepath"
	"slices"
	"time"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
	"eucad/roles/node/lend"
	"eucad/store/base/clock"
	"eucad/store/cloud"
)

const (
	minLendIdle = time.Minute      // the owner's activity is sampled only every few seconds
	reclaimWait = 20 * time.Second // for the daemon to notice a reclaim
)

// lendingRule reads the --lend flags.
func lendingRule(c *cli.Command) (r lend.Rule, err error) {
	r.Idle, r.Load = c.Duration("lend-idle"), c.Float64("lend-load")
	if text := c.String("lend-windows"); text != "" {
		if r.Windows, err = lend.ParseWindows(text); err != nil {
			return r, fmt.Errorf("--lend-windows: %w", err)
		}
	}
	if err := readBatchRule(c, &r); err != nil {
		return r, err
	}
	roles := c.StringSlice("role")
	switch {
	case r.Idle != 0 && r.Idle < minLendIdle:
		return r, fmt.Errorf("--lend-idle must be 0 or at least %s, not %s", minLendIdle, r.Idle)
	case !(r.Load >= 0):
		return r, fmt.Errorf("--lend-load must be 0 or a positive number of CPUs, not %g", r.Load)
	case r.IsSet() && len(roles) > 0 && !slices.Contains(roles, "node") && !slices.Contains(roles, "all"):
		return r, errors.New("--lend-windows, --lend-idle and --lend-batch are settings of a node; set them there")
	}
	return r, nil
}

func reclaimCommand(shutDown ShutDownFunc) *cli.Command {
	return &cli.Command{
		Name:  "reclaim",
		Usage: "take this node back from its Spot instances until eucad node lend; works without the front end",
		Flags: []cli.Flag{&cli.BoolFlag{Name: "wait",
			Usage: "succeed only once all guests are gone, and end them if eucad is not running"}, jsonFlag()},
		Action: func(ctx context.Context, c *cli.Command) error { return reclaimNode(ctx, c, shutDown) },
	}
}

func lendCommand() *cli.Command {
	return &cli.Command{
		Name:  "lend",
		Usage: "undo eucad node reclaim: lend this workstation again as its settings allow, or open this batch node",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "job", Usage: "`ID` of the placeholder job that holds this whole batch node"},
			&cli.DurationFlag{Name: "for", Usage: "the `DURATION` that the job has left", DefaultText: "no limit"}, jsonFlag()},
		Action: func(ctx context.Context, c *cli.Command) error {
			if c.IsSet("job") || c.IsSet("for") || isBatchNode(c) {
				return lendBatchNode(ctx, c)
			}
			return setReclaimed(ctx, c, false)
		},
	}
}

func lendingCommand() *cli.Command {
	return &cli.Command{
		Name:  "lending",
		Usage: "show whether this workstation or batch node is lent now; works without the front end",
		Flags: []cli.Flag{jsonFlag()},
		Action: func(_ context.Context, c *cli.Command) error {
			s, err := readLending(dir(c))
			if err != nil {
				return err
			}
			if !daemonRuns(dir(c)) {
				return fmt.Errorf("eucad is not running on this host; the %s was last %s", s.Kind(), s.State)
			}
			return printLending(c, s)
		},
	}
}

func readLending(dir string) (cloud.Lending, error) {
	s, err := lend.ReadState(dir)
	if errors.Is(err, fs.ErrPermission) {
		err = fmt.Errorf("%w; run this command with sudo", err)
	}
	return s, err
}

func daemonRuns(dir string) bool {
	conn, err := net.DialTimeout("unix", filepath.Join(dir, "eucad.sock"), time.Second)
	if err == nil {
		conn.Close()
	}
	return err == nil
}

// setReclaimed records the owner's wish, and waits until the daemon has acted on it.
func setReclaimed(ctx context.Context, c *cli.Command, reclaimed bool) error {
	dir := dir(c)
	if _, err := readLending(dir); err != nil {
		return err
	}
	if err := lend.SetReclaimed(dir, reclaimed); err != nil {
		return err
	}
	if !daemonRuns(dir) {
		return errors.New("the change is saved, but takes effect only when eucad runs on this host: " +
			"systemctl start eucad")
	}
	for start := time.Now(); time.Since(start) < reclaimWait; {
		s, err := readLending(dir)
		if err != nil {
			return err
		}
		if (s.Reason == lend.Reclaimed) == reclaimed {
			return printLending(c, s)
		}
		if !clock.Sleep(ctx, clock.System, 100*time.Millisecond) {
			break
		}
	}
	return errors.New("the change is saved, but eucad has not confirmed it; see journalctl -u eucad")
}

func printLending(c *cli.Command, s cloud.Lending) error {
	if c.Bool("json") {
		return printJSON(c, admin.NewLending(s))
	}
	w := c.Writer
	at := func(t time.Time) string { return t.Local().Format("Mon 15:04:05 MST") }
	fmt.Fprintln(w, "this", s.Kind(), "is", admin.NewLending(s).Status())
	if c.Bool("wait") {
		fmt.Fprintln(w, "it has no guests")
	} else if !s.Closed.IsZero() {
		fmt.Fprintf(w, "closed since %s; Spot instances leave within 5 minutes of that\n", at(s.Closed))
	}
	switch {
	case s.Reason == lend.Reclaimed:
		fmt.Fprintln(w, "to lend it again, run: eucad node lend")
	case s.Reason == lend.OutsideWindow:
		fmt.Fprintln(w, "the next window opens", at(s.Until))
	case !s.Until.IsZero():
		fmt.Fprintln(w, "the window closes", at(s.Until))
	}
	return nil
}
