package command

import (
	"context"
	"fmt"
	"io"
	"net/url"
	"strings"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
	"eucad/net/balancer"
	"eucad/store/module/elb"
)

func explainBalancer(ctx context.Context, c *cli.Command, name string) error {
	var e admin.BalancerExplanation
	path := "/balancers/explain?name=" + url.QueryEscape(name)
	if err := admin.NewClient(dir(c)).Call(ctx, "GET", path, &e); err != nil {
		return err
	}
	if c.Bool("json") {
		return printJSON(c, e)
	}
	out, account := c.Writer, accountText(ctx, c, e.Account)
	if e.Balancer == "" {
		fmt.Fprintf(out, "No load balancer of account %s uses this target group.\n", account)
	} else {
		fmt.Fprintf(out, "%s of account %s is %s\n", resourceOf(e.Balancer), account, e.State)
		printProblems(out, &e)
		fmt.Fprintf(out, "%s resolves to %s\n\n", e.DNSName, strings.Trim(fmt.Sprint(e.Addrs), "[]"))
	}
	for _, n := range e.Nodes {
		if n.State == "serving" && (e.Health == elb.Down || e.Health == elb.Starting) {
			n.State = "running"
		}
		if fmt.Fprintf(out, "%s (%s) in %s is %s", n.ID, n.PrivateIP, n.Zone, n.State); n.Host != "" {
			fmt.Fprint(out, " on node ", n.Host)
		}
		fmt.Fprintln(out)
		printReasons(out, "  ", n.Error, n.Waits)
	}
	if printTargets(out, e.Targets); len(e.Targets) == 0 {
		fmt.Fprintln(out, "\nNo targets are registered.")
	}
	return nil
}

func printProblems(out io.Writer, e *admin.BalancerExplanation) {
	switch e.Health {
	case elb.Down:
		fmt.Fprintln(out, "It cannot serve:")
	case elb.Starting:
		fmt.Fprintln(out, "It cannot serve yet:")
	case elb.Degraded:
		fmt.Fprintln(out, "It is degraded:")
	}
	for _, p := range e.Problems {
		printReasons(out, "  ", p.Text)
		for _, b := range p.Blocks {
			printReasons(out, "    ", b.Text)
		}
	}
}

func printTargets(out io.Writer, targets []admin.Target) {
	for i, t := range targets {
		if i == 0 || t.Group != targets[i-1].Group {
			fmt.Fprintf(out, "\nIn %s:\n", resourceOf(t.Group))
		}
		if fmt.Fprint(out, "  ", t.ID); t.Port != 0 {
			fmt.Fprint(out, " port ", t.Port)
		}
		switch fmt.Fprint(out, " is ", t.State); {
		case !t.Drained.IsZero():
			fmt.Fprint(out, " until ", t.Drained.Format("2006-01-02 15:04:05 MST"))
		case t.Description != "":
			fmt.Fprint(out, ": ", harmless(t.Description, ""))
		}
		fmt.Fprintln(out)
		for _, check := range t.Checks {
			if check.State != balancer.Healthy {
				fmt.Fprintf(out, "    from %s: %s\n", check.Zone, harmless(check.Cause, ""))
			}
			for _, b := range check.Blocks {
				printReasons(out, "      ", b.Text)
			}
		}
	}
}

// printReasons prints each that is not empty on its own line.
func printReasons(out io.Writer, indent string, reasons ...string) {
	for _, r := range reasons {
		if r != "" {
			fmt.Fprintln(out, indent+harmless(r, ""))
		}
	}
}

func resourceOf(arn string) string { return arn[strings.LastIndexByte(arn, ':')+1:] }
