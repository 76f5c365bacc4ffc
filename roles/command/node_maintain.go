package command

import (
	"cmp"
	"context"
	"errors"
	"net/url"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
	"eucad/roles/command/deploy"
)

func maintainCommand() *cli.Command {
	return &cli.Command{
		Name: "maintain", ArgsUsage: "[NODE…]",
		Usage: "drain each node in turn, run a command there over SSH, self-test the node, and return it to service",
		Description: "The command may reboot the host. A head goes down only while all other heads of its zone are up,\n" +
			"and a front end only if another can lead. The first failure stops the run, and leaves that node\n" +
			"cordoned. This host comes last; after its reboot, repeat the command with --resume.\n\nExamples:\n\n" +
			"   eucad node maintain --run 'apt-get update && apt-get upgrade -y && systemctl reboot'\n" +
			"   eucad node maintain --run 'systemctl reboot' --ready /etc/eucad/ready 'n[01-16]'",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "run", Usage: "Bash `COMMAND` to run as root on each drained node"},
			&cli.StringFlag{Name: "ready", Usage: "before and after each node, repeat this `COMMAND` there until it " +
				"succeeds, such as a check of Ceph"},
			&cli.DurationFlag{Name: "timeout", Value: 30 * time.Minute, Usage: "`DURATION` that each step may take"},
			&cli.BoolFlag{Name: "allow-restart", Usage: "restart the guests that cannot be live-migrated on other nodes"},
			&cli.BoolFlag{Name: "allow-outage", Usage: "also take down the only head, front end or volume server"},
			&cli.BoolFlag{Name: "no-selftest", Usage: "return nodes to service without a self-test"},
			&cli.BoolFlag{Name: "resume", Usage: "continue the run that has stopped"},
			&cli.BoolFlag{Name: "abandon", Usage: "forget the run that has stopped; its node stays cordoned"},
			sshFlag, dryRunFlag, jsonFlag(),
		},
		Action: maintainNodes,
	}
}

func maintainNodes(ctx context.Context, c *cli.Command) error {
	nodes, err := nodeArguments(c)
	o := deploy.MaintainOptions{Nodes: nodes, Run: c.String("run"), Ready: c.String("ready"),
		Timeout: c.Duration("timeout"), Resume: c.Bool("resume"), Abandon: c.Bool("abandon"),
		AllowRestart: c.Bool("allow-restart"), AllowOutage: c.Bool("allow-outage")}
	switch {
	case err != nil:
		return err
	case c.Args().Present() && len(nodes) == 0:
		return errors.New("the list of nodes is empty; omit it to maintain all nodes")
	case o.Abandon && (o.Resume || o.Run != "" || len(nodes) > 0):
		return errors.New("--abandon cannot be combined with --run, --resume or nodes")
	case c.Bool("dry-run") && (o.Resume || o.Abandon):
		return errors.New("--dry-run cannot be combined with --resume or --abandon")
	case strings.TrimSpace(o.Run) == "" && !o.Abandon:
		return errors.New("--run COMMAND is required, also with --resume")
	case o.Timeout <= 0:
		return errors.New("--timeout must be positive, such as 30m")
	}
	if !c.Bool("no-selftest") {
		o.SelfTest = func(ctx context.Context, node string, progress func(string)) ([]admin.Finding, error) {
			boot := min(max(o.Timeout/3, time.Minute), time.Hour) // leaves time for the other checks
			q := url.Values{"node": {node}, "cordoned": {"true"}, "timeout": {boot.String()}}
			report, err := followSelfTest(ctx, admin.NewClient(dir(c)), q, progress)
			if err != nil || report.Passed {
				return nil, err
			}
			return selfTestFindings(report), nil
		}
	}
	return deployed(ctx, c, func(d *deploy.Deployment) error { return d.Maintain(ctx, o) })
}

// selfTestFindings explains a test that did not pass.
func selfTestFindings(report *admin.SelfTestReport) []admin.Finding {
	all := []admin.Finding{{What: "the self-test did not pass (" + report.Summary + ")"}}
	fixes := map[string]string{admin.CheckBoot + " " + admin.CheckSkipped: "remove that cause, or use --no-selftest"}
	for _, r := range selfTestRemarks(report) {
		all = append(all, admin.Finding{What: r.String(), Fix: cmp.Or(r.fix, fixes[r.subject])})
	}
	return all
}
