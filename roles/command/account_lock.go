package command

import (
	"context"
	"fmt"
	"net/url"
	"slices"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
)

func liftLocksCommand() *cli.Command {
	return destroying(planLockLifting, &cli.Command{
		Name: "lift-locks", ArgsUsage: "NAME|ID [SNAPSHOT|s3://BUCKET|RECYCLE-BIN-ENTRY...]",
		Usage: "end an account's snapshot locks and object locks, even in compliance mode",
		Description: "Without resources, it lifts all locks that prevent the account's deletion. For a bucket, it ends the\n" +
			"retention and the legal hold of every version. For an entry of the Recycle Bin, it ends the period of\n" +
			"the owner's retention rule. The audit trail records each resource as LiftLock.",
	})
}

func planLockLifting(ctx context.Context, c *cli.Command) (destruction, error) {
	if !c.Args().Present() {
		return destruction{}, fmt.Errorf("usage: %s [options] %s", c.FullName(), c.ArgsUsage)
	}
	name, named := c.Args().First(), c.Args().Tail()
	path := "/accounts/" + url.PathEscape(name) + "/locks"
	locks, err := fetch[[]admin.Lock](ctx, c, path)
	if err != nil {
		return destruction{}, err
	}
	for _, resource := range named {
		if !slices.ContainsFunc(locks, func(l admin.Lock) bool { return l.Resource == resource }) {
			return destruction{}, fmt.Errorf("nothing was changed: account %s has no lock on %s", name, resource)
		}
	}
	locks = slices.DeleteFunc(locks, func(l admin.Lock) bool {
		return !slices.Contains(named, l.Resource) && (len(named) > 0 || l.InBin)
	})
	if len(locks) == 0 {
		return destruction{}, fmt.Errorf("nothing was changed: account %s has no locked snapshots or objects", name)
	}
	d := destruction{answer: name, summary: "This permanently ends these protections of account " + name +
		", so that the data can be deleted or expire"}
	for _, l := range locks {
		d.items = append(d.items, l.Resource+": "+l.Details)
	}
	d.run = func(ctx context.Context, c *cli.Command) error {
		for _, l := range locks {
			lift := path + "/lift?resource=" + url.QueryEscape(l.Resource)
			if err := admin.NewClient(dir(c)).Call(ctx, "POST", lift, &struct{}{}); err != nil {
				return fmt.Errorf("lift the lock of %s: %w", l.Resource, err)
			}
			fmt.Fprintln(c.Writer, "lifted the lock of", l.Resource)
		}
		return nil
	}
	return d, nil
}
