package command

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
	"eucad/store/base/clock"
)

// moveOutage is how long eucad pool move waits for a front end that restarts.
const moveOutage = 2 * time.Minute

func moveVolumes(ctx context.Context, c *cli.Command) error {
	q, err := moveQuery(c, "to", "from", "type", "dry-run")
	switch filtered := q.Get("from")+q.Get("type") != ""; {
	case err != nil:
		return err
	case c.NArg() > 0 && filtered:
		return errors.New("--from and --type cannot be combined with the IDs of volumes")
	case c.NArg() == 0 && !filtered && q.Get("zone") == "":
		return errors.New("name the volumes to move, or select them with --zone, --from or --type")
	}
	var order admin.Ordered
	if err := admin.NewClient(dir(c)).Call(ctx, "POST", "/pools/moves?"+q.Encode(), &order); err != nil {
		return err
	}
	result := fmt.Sprintf("volumes moved to %s: %d", order.To, len(order.Volumes))
	switch {
	case c.Bool("dry-run"):
		result = strings.Join(order.Volumes, "\n")
	case c.Bool("no-wait"):
		result = fmt.Sprintf("volumes queued for %s: %d; see eucad pool status", order.To, len(order.Volumes))
	default:
		if err := awaitMoves(ctx, c, order, q); err != nil {
			return err
		}
	}
	if len(order.Volumes) == 0 {
		result = "no volume needs to move to " + order.To
	}
	if c.Bool("json") {
		return printJSON(c, order)
	}
	fmt.Fprintln(c.Writer, result)
	return nil
}

// awaitMoves shows the progress of the moves that the query q has ordered, and returns nil once all have succeeded.
func awaitMoves(ctx context.Context, c *cli.Command, order admin.Ordered, q url.Values) error {
	client, p, ours := admin.NewClient(dir(c)), newProgress(c), map[string]bool{}
	defer p.end()
	for _, id := range order.Volumes {
		ours[id] = true
	}
	// A move that has ended may have been canceled, so the same selection must then be empty.
	q.Set("dry-run", "true")
	interval := 200*time.Millisecond + time.Duration(len(ours))*time.Millisecond
	for answered := time.Now(); clock.Sleep(ctx, clock.System, interval); {
		var zone admin.ZoneMoves
		var left admin.Ordered
		err := client.Call(ctx, "GET", "/pools/moves?zone="+url.QueryEscape(order.Zone), &zone)
		moves := slices.DeleteFunc(zone.Moves, func(m admin.VolumeMove) bool { return !ours[m.Volume] })
		if err == nil && len(moves) == 0 {
			err = client.Call(ctx, "POST", "/pools/moves?"+q.Encode(), &left)
			if _, refused := errors.AsType[*admin.Error](err); refused {
				return fmt.Errorf("the moves have ended, but their result cannot be checked: %w", err)
			}
		}
		switch {
		case err != nil && time.Since(answered) > moveOutage:
			return fmt.Errorf("%w; the moves continue, see eucad pool status", err)
		case err != nil:
			p.show("waiting for the front end", 0, 0)
			continue
		case len(left.Volumes) > 0:
			return fmt.Errorf("%s is not in %s: its move was canceled or replaced (volumes left: %d)", left.Volumes[0],
				order.To, len(left.Volumes))
		case left.Orphans > 0:
			return fmt.Errorf("all known volumes are in %s, but not the %s", order.To, orphanedVolumes(left.Orphans))
		case len(moves) == 0:
			return nil
		case !slices.ContainsFunc(moves, func(m admin.VolumeMove) bool { return m.State != admin.MoveFailed }):
			return fmt.Errorf("cannot move %s: %s\neucad keeps trying; see eucad pool status, or run eucad pool cancel",
				moves[0].Volume, moves[0].Detail)
		}
		answered = time.Now()
		showMove(p, moves[0], len(ours)-len(moves)+1, len(ours))
	}
	return errors.New("interrupted; the moves continue, see eucad pool status")
}

func showMove(p *progress, m admin.VolumeMove, n, of int) {
	switch step := fmt.Sprintf("%s (%d of %d)", m.Volume, n, of); {
	case m.State == admin.MovePaused:
		p.show(movesPaused, 0, 0)
	case m.Detail != "":
		p.show(step+": "+harmless(m.Detail, ""), 0, 0)
	default:
		p.show(step, m.Copied, m.Total)
	}
}
