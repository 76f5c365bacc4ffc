package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
	"eucad/store/base/size"
)

func poolCommand() *cli.Command {
	zone := &cli.StringFlag{Name: "zone", Usage: "the `ZONE`, if several have hosts"}
	to := &cli.StringFlag{Name: "to", Required: true, Usage: "the `POOL`, as eucad pool list names it"}
	limit := &cli.StringFlag{Name: "limit",
		Usage: "the `SIZE` per second that all moves of the zone share from now on, such as 100M, or none"}
	steer := func(method, path string) cli.ActionFunc {
		return func(ctx context.Context, c *cli.Command) error {
			q, err := moveQuery(c)
			if err != nil {
				return err
			}
			return show(ctx, c, method, "/pools/moves"+path+"?"+q.Encode(), printMoves)
		}
	}
	return &cli.Command{
		Name: "pool", Usage: "move volumes between storage pools while they are in use, and map volume types to pools",
		Commands: []*cli.Command{
			{
				Name: "list", Usage: "list the pools of all zones", Flags: []cli.Flag{jsonFlag()},
				Action: func(ctx context.Context, c *cli.Command) error { return show(ctx, c, "GET", "/pools", printPools) },
			},
			{
				Name: "map", Usage: "choose the pool for new and modified volumes of some types",
				Flags: []cli.Flag{zone, to, jsonFlag(), &cli.StringFlag{Name: "type", Required: true,
					Usage: "comma-separated volume `TYPES`; default stands for all that are not mapped"}},
				Action: func(ctx context.Context, c *cli.Command) error {
					return show(ctx, c, "POST", "/pools/map?"+given(c, "zone", "to", "type").Encode(), printPools)
				},
			},
			{
				Name: "move", Usage: "move some volumes, or those of a zone, to a pool", ArgsUsage: "[VOLUME...]",
				Description: "With --zone, --from or --type, new volumes of that kind go to the pool too.\n" +
					"The moves continue if you interrupt the command.",
				Flags: []cli.Flag{to, &cli.StringFlag{Name: "zone", Usage: "move the volumes of this `ZONE`"},
					&cli.StringFlag{Name: "from", Usage: "move the volumes in this `POOL`"},
					&cli.StringFlag{Name: "type", Usage: "move the volumes of these comma-separated `TYPES`"}, limit,
					&cli.BoolFlag{Name: "dry-run", Usage: "only list the volumes that would move"},
					&cli.BoolFlag{Name: "no-wait", Usage: "return once the moves are queued"}, jsonFlag()},
				Action: moveVolumes,
			},
			{Name: "status", Usage: "show the unfinished moves", Flags: []cli.Flag{zone, jsonFlag()}, Action: steer("GET", "")},
			{
				Name: "pause", Usage: "pause the moves of a zone",
				Flags: []cli.Flag{zone, jsonFlag()}, Action: steer("POST", "/pause"),
			},
			{
				Name: "resume", Usage: "resume the moves of a zone, or change their limit",
				Flags: []cli.Flag{zone, limit, jsonFlag()}, Action: steer("POST", "/resume"),
			},
			{
				Name: "cancel", Usage: "cancel some moves, or those of a zone", ArgsUsage: "[VOLUME...]",
				Description: "Volumes that have moved stay in their new pool. The pool for new volumes does not change.",
				Flags:       []cli.Flag{zone, jsonFlag()}, Action: steer("POST", "/cancel"),
			},
		},
	}
}

// moveQuery returns the volumes, --zone, --limit and the named options.
func moveQuery(c *cli.Command, options ...string) (url.Values, error) {
	q := given(c, append(options, "zone")...)
	q["volume"] = c.Args().Slice()
	if slices.Contains(q["volume"], "") { // an unset variable must not select the whole zone
		return nil, errors.New("the ID of a volume is empty")
	}
	for _, name := range options {
		if c.IsSet(name) && strings.Trim(q.Get(name), ", ") == "" {
			return nil, fmt.Errorf("--%s is empty", name)
		}
	}
	switch text := c.String("limit"); text {
	case "":
	case "none", "0":
		q.Set("limit", "0")
	default:
		mib, ok := size.ParseMiB(strings.TrimSuffix(text, "/s"))
		if !ok {
			return nil, fmt.Errorf("--limit must be none, or a size of at least 1M, such as 100M or 1G, not %q", text)
		}
		q.Set("limit", strconv.FormatInt(int64(mib*(1<<20)), 10))
	}
	return q, nil
}

func printPools(t table, pools []admin.Pool) {
	t.row("ZONE", "POOL", "TYPES", "VOLUMES", "USED", "SIZE", "HOSTS")
	for _, p := range pools {
		if p.Location == "" && p.Unknown != "" { // the zone could not be listed
			continue
		}
		if p.Default {
			p.Types = append([]string{"default"}, p.Types...)
		}
		var used, size string
		if p.Unknown == "" {
			used, size = byteSize(p.UsedBytes), byteSize(p.TotalBytes)
		}
		t.row(p.Zone, p.Location, strings.Join(p.Types, ","), p.Volumes, used, size, strings.Join(p.Hosts, ","))
	}
	for _, p := range pools {
		if p.Orphans > 0 {
			t.row(p.Location + " has " + orphanedVolumes(p.Orphans))
		}
		if p.Unknown != "" {
			t.row(cmp.Or(p.Location, p.Zone) + ": " + p.Unknown)
		}
	}
}

func orphanedVolumes(n int) string {
	return fmt.Sprintf("orphaned volumes (%d), which move only once they are adopted; see eucad orphan list", n)
}

func printMoves(t table, z admin.ZoneMoves) {
	if len(z.Moves) == 0 {
		t.row("no volume of " + z.Zone + " is moving")
	} else {
		t.row("VOLUME", "POOL", "TO", "STATE", "COPIED", "DETAIL")
	}
	for _, m := range z.Moves {
		copied := ""
		if m.Total > 0 {
			copied = byteSize(m.Copied) + " of " + byteSize(m.Total)
		}
		t.row(m.Volume, m.Pool, m.To, m.State, copied, m.Detail)
	}
	if z.Limit > 0 {
		t.row("the limit is " + byteSize(z.Limit) + "/s")
	}
	if z.Paused {
		t.row(movesPaused)
	}
}

const movesPaused = "moves are paused until you run eucad pool resume"
