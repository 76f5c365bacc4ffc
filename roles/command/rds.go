package command

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/url"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
)

func rdsCommand() *cli.Command {
	return &cli.Command{
		Name: "rds", Usage: "recover the data of tenants' databases",
		Commands: []*cli.Command{{
			Name: "recover", Usage: "give the volume or snapshot of a deleted database to its owner, as a manual snapshot",
			ArgsUsage: "VOLUME|SNAPSHOT",
			Description: "eucad recycle-bin list shows them with the name rds/NAME. A volume takes as long as a snapshot\n" +
				"of it. If the command is interrupted, repeat it.",
			Flags: []cli.Flag{jsonFlag()}, Action: recoverDatabase,
		}},
	}
}

func recoverDatabase(ctx context.Context, c *cli.Command) error {
	id, err := argument(c)
	if err != nil {
		return err
	}
	return show(ctx, c, "POST", admin.RecoverDatabasePath+url.PathEscape(id), func(t table, d admin.RecoveredDatabase) {
		command := "restore-db-instance-from-db-snapshot"
		if d.Cluster {
			command = "restore-db-cluster-from-snapshot"
		}
		t.row("Account " + accountText(ctx, c, d.Account) + " can restore this snapshot with aws rds " + command + ":")
		t.row(d.Snapshot)
	})
}

func printDatabase(out io.Writer, d *admin.DBExplanation, account string) {
	fmt.Fprintf(out, "The database %s (%s %s) of account %s uses the pack %s\n", d.Name, d.Engine, d.Version, account,
		d.Pack)
	printReasons(out, "", d.Obstacles...)
	for n, m := range d.Members {
		if n == 0 {
			fmt.Fprintln(out, "\nIts instances:")
		}
		printReasons(out, "  ", fmt.Sprintf("%s (%s) is %s", m.Name, m.Class, m.Status))
		printReasons(out, "    ", m.Problem)
	}
	for n, s := range d.Servers {
		if n == 0 {
			fmt.Fprintln(out, "\nIts servers:")
		}
		guest, why := "no guest", ""
		if i := s.Guest; i != nil {
			guest, why = i.ID+" is "+i.State+" in "+i.Zone, i.Why
			if i.Node != "" {
				guest += " on node " + i.Node
			}
		}
		printReasons(out, "  ", fmt.Sprintf("%s (%s): %s", cmp.Or(s.Member, d.Name), s.Role, guest))
		if s.Pool != "" {
			printReasons(out, "    ", s.Volume+" is in the pool "+s.Pool)
		}
		printReasons(out, "    ", why, s.Waits)
	}
}
