package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
)

func recycleBinCommand() *cli.Command {
	return &cli.Command{
		Name: "recycle-bin", Usage: "manage the safety net that keeps deleted volumes, snapshots and images",
		Commands: []*cli.Command{{
			Name: "status", Usage: "show the settings, and how much the bin holds", Flags: []cli.Flag{jsonFlag()},
			Action: func(ctx context.Context, c *cli.Command) error {
				return show(ctx, c, "GET", "/recycle-bin", printRecycleBin)
			},
		}, {
			Name: "list", Usage: "list the entries of all accounts, oldest first", Flags: []cli.Flag{jsonFlag()},
			Action: func(ctx context.Context, c *cli.Command) error {
				return show(ctx, c, "GET", "/recycle-bin/entries", func(t table, all []admin.BinEntry) {
					printBinEntries(t, all, binNames(ctx, c, all))
				})
			},
		}, {
			Name: "set", Usage: "change the safety net for future deletions", Action: setSafetyNet,
			Flags: []cli.Flag{jsonFlag(),
				&cli.StringFlag{Name: "period", Usage: "keep deleted data for this `DURATION`, such as 12h or 7d, or off"},
				&cli.BoolFlag{Name: "clients", Usage: "also keep what clients delete themselves; --clients=false ends that"}},
		}, destroying(planBinPurge, &cli.Command{
			Name: "purge", Usage: "permanently delete entries that no retention rule keeps", ArgsUsage: "[ID...]",
			Flags: []cli.Flag{&cli.BoolFlag{Name: "all", Usage: "purge all such entries, of every account"}},
		})},
	}
}

func printRecycleBin(t table, b admin.RecycleBin) {
	const day = 24 * time.Hour
	period, covers := time.Duration(b.PeriodSeconds)*time.Second, "automatic deletions"
	if b.Clients {
		covers = "all deletions"
	}
	switch {
	case period == 0:
		t.row("safety net:", "off")
	case period%day == 0:
		t.row("safety net:", fmt.Sprintf("%dd, for %s", period/day, covers))
	default:
		t.row("safety net:", fmt.Sprintf("%.4gh, for %s", period.Hours(), covers))
	}
	t.row("entries:", fmt.Sprintf("%d (at most %d GiB)", b.Entries, b.SizeGiB))
	if b.Evicted > 0 {
		t.row("evicted:", fmt.Sprintf("%d for lack of space, last at %s", b.Evicted, b.LastEviction.Format(time.RFC3339)))
	}
}

func binNames(ctx context.Context, c *cli.Command, all []admin.BinEntry) names {
	return lookUpNames(ctx, c, all, func(e admin.BinEntry) (string, string) { return e.Account, e.ID })
}

func printBinEntries(t table, all []admin.BinEntry, n names) {
	t.row("ID", "ACCOUNT", "INSTANCE", "GIB", "DELETED", "EXPIRES", "KEPT BY", "NAME")
	for _, e := range all {
		expires, keptBy := "never", "safety net"
		if !e.Expires.IsZero() {
			expires = e.Expires.Format(time.RFC3339)
		}
		if e.ByRule {
			keptBy = "retention rule"
		}
		if e.Missing {
			keptBy += " (data missing)"
		}
		t.row(e.ID, n.account(e.Account), e.Instance, e.SizeGiB, e.Entered.Format(time.RFC3339), expires, keptBy,
			cmp.Or(n.resource(e.ID), shortName(e.ImageName)))
	}
}

func setSafetyNet(ctx context.Context, c *cli.Command) error {
	names := slices.DeleteFunc([]string{"period", "clients"}, func(name string) bool { return !c.IsSet(name) })
	if len(names) == 0 {
		return errors.New("nothing to set: pass --period or --clients")
	}
	return show(ctx, c, "POST", "/recycle-bin?"+given(c, names...).Encode(), printRecycleBin)
}

func planBinPurge(ctx context.Context, c *cli.Command) (destruction, error) {
	ids := c.Args().Slice()
	if c.Bool("all") == (len(ids) > 0) {
		return destruction{}, errors.New("pass either the IDs of entries or --all")
	}
	all, err := fetch[[]admin.BinEntry](ctx, c, "/recycle-bin/entries")
	details, n := map[string]string{}, binNames(ctx, c, all)
	for _, e := range all {
		details[e.ID] = strings.TrimRight(fmt.Sprintf(" of %s, %d GiB %s", n.account(e.Account), e.SizeGiB,
			n.resource(e.ID)), " ")
		switch {
		case !c.Bool("all"):
		case e.ByRule:
			fmt.Fprintln(c.Writer, e.ID, "stays: a retention rule keeps it")
		case e.Expires.IsZero() && !e.Missing:
			fmt.Fprintln(c.Writer, e.ID, "stays unless you name it: its owner may have used it after the restored backup")
		default:
			ids = append(ids, e.ID)
		}
	}
	d := destruction{summary: fmt.Sprintf("This permanently deletes %d of the Recycle Bin's entries", len(ids)),
		run: func(ctx context.Context, c *cli.Command) error { return purgeBinEntries(ctx, c, ids) }}
	for _, id := range ids {
		d.items = append(d.items, id+details[id])
	}
	return d, err
}

func purgeBinEntries(ctx context.Context, c *cli.Command, ids []string) error {
	client := admin.NewClient(dir(c))
	for _, id := range ids {
		if err := client.Call(ctx, "DELETE", "/recycle-bin/entries/"+url.PathEscape(id), &struct{}{}); err != nil {
			return err
		}
		fmt.Fprintln(c.Writer, id, "is purged")
	}
	return nil
}
