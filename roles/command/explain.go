package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/url"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
	"eucad/store/base/lazy"
	"eucad/store/cloud"
	"eucad/store/cloud/audit"
)

func explainCommand() *cli.Command {
	return &cli.Command{
		Name:      "explain",
		Usage:     "show an instance's launch and placement, or why another resource waits or has failed",
		ArgsUsage: "INSTANCE|VOLUME|REQUEST|BALANCER|TARGET-GROUP|STACK|GROUP|FUNCTION|DATABASE",
		Description: "Given the ID of an API request, it shows why an admission policy or a lack of capacity\n" +
			"refused it. eucad audit --failed lists refused requests with their IDs.\n\n" +
			"Given the name or ARN of a load balancer or target group, it shows why targets are unhealthy.\n\n" +
			"For a stack, it shows the first failure and the unfinished resources. For an Auto Scaling\n" +
			"group, it shows the instances and the latest activities. If a load balancer or target group\n" +
			"has the same name, write stack/NAME or group/NAME.\n\n" +
			"For a Lambda function, it shows its guests, and what would keep another from starting. If\n" +
			"anything else has the same name, write function/NAME.\n\n" +
			"For a DB instance or cluster, it shows its servers, their nodes and pools, and what they wait\n" +
			"for. If anything else has the same name, write rds/NAME.",
		Flags:  []cli.Flag{jsonFlag()},
		Action: explain,
	}
}

func explain(ctx context.Context, c *cli.Command) error {
	id, err := argument(c)
	if err != nil {
		return err
	}
	if requestID.MatchString(id) {
		return explainRequest(ctx, c, id)
	}
	if !instanceOrVolumeID.MatchString(id) {
		err := explainBalancer(ctx, c, id)
		if e, ok := errors.AsType[*admin.Error](err); ok && e.Code == cloud.NoSuchEntity {
			return explainOwner(ctx, c, id)
		}
		return err
	}
	var e admin.Explanation
	if err := admin.NewClient(dir(c)).Call(ctx, "GET", "/instances/"+url.PathEscape(id)+"/explain", &e); err != nil {
		return err
	}
	if c.Bool("json") {
		return printJSON(c, e)
	}
	out := c.Writer
	state := e.State
	if e.Node != "" {
		state += " on node " + e.Node
	}
	fmt.Fprintf(out, "%s (%s) of account %s is %s in %s\n", e.Instance+e.Volume, e.Type,
		accountText(ctx, c, e.Account), state, e.Zone)
	if e.Reason != "" {
		fmt.Fprintln(out, harmless(e.Reason, ""))
	}
	printService(out, e.Service)
	printRelations(ctx, c, &e)
	printOwners(out, e.Group, e.Stack)
	for _, s := range e.Starts {
		if err := printStart(out, s); err != nil {
			return err
		}
	}
	printTargets(out, e.Targets)
	if len(e.SystemsManager) > 0 {
		fmt.Fprintf(out, "\nSession Manager and Run Command cannot reach it:\n  %s\n", strings.Join(e.SystemsManager, "\n  "))
	}
	return nil
}

// printRelations prints the name of an instance or volume, and the pool and instances of a volume.
func printRelations(ctx context.Context, c *cli.Command, e *admin.Explanation) {
	id := e.Instance + e.Volume
	ids := append([]string{id}, e.Instances...)
	n := lookUpNames(ctx, c, ids, func(id string) (string, string) { return e.Account, id })
	if name := n.Resources[id]; name != "" {
		printReasons(c.Writer, "", "Its name is "+name+".")
	}
	if e.Pool != "" {
		printReasons(c.Writer, "", "Its pool is "+e.Pool+".")
	}
	for _, instance := range e.Instances {
		if name := n.resource(instance); name != "" {
			instance += " (" + name + ")"
		}
		printReasons(c.Writer, "", "It is attached to "+instance+".")
	}
}

func printStart(out io.Writer, s admin.Start) error {
	fmt.Fprintf(out, "\nStart %d began at %s\n", s.Boot, s.Began.Format("2006-01-02 15:04:05.000 MST"))
	fmt.Fprintf(out, "%10s  %10s  %s\n", "AT MS", "TOOK MS", "PHASE")
	for _, t := range s.Timeline {
		at := ""
		if t.AtMS != nil {
			at = fmt.Sprintf("%.1f", *t.AtMS)
		}
		fmt.Fprintf(out, "%10s  %10.1f  %s", at, t.MS, t.Phase)
		if t.Text != "" {
			fmt.Fprintf(out, " %s", harmless(t.Text, ""))
		}
		fmt.Fprintln(out)
	}
	p := s.Placement
	if p == nil {
		return nil
	}
	shown := map[string]bool{"": true} // several decisions can fail with the same error
	printFailure := func(policy, failure string) {
		if !shown[failure] {
			fmt.Fprintf(out, "The %s failed: %s\n", policy, harmless(failure, ""))
		}
		shown[failure] = true
	}
	printDecision := func(what string, d *admin.Decision) {
		if d != nil {
			fmt.Fprintf(out, "%s: %s%s\n", what, harmless(d.Text, ""), byPolicy(d.Policy))
			printFailure("custom policy", d.Failure)
		}
	}
	printDecision("Admission", p.Admission)
	printDecision("Spot price", p.Price)
	if len(p.Preempted) > 0 {
		fmt.Fprintf(out, "Preempted, because no eligible node had free capacity: %s\n", strings.Join(p.Preempted, ", "))
	}
	fmt.Fprintf(out, "Node %s %s%s\n", p.Node, harmless(p.Why, ""), byPolicy(p.Policy))
	printFailure("custom placement policy", p.Failure)
	w := tabwriter.NewWriter(out, 0, 8, 2, ' ', 0)
	for _, o := range p.Others {
		fmt.Fprintf(w, "  %s\t%s\n", o.Node, harmless(o.Why, ""))
	}
	for _, r := range p.Rest {
		fmt.Fprintf(w, "  %d more\t%s\n", r.Nodes, harmless(r.Why, ""))
	}
	return w.Flush()
}

func byPolicy(name string) string {
	if name == "" {
		return ""
	}
	return " (policy " + name + ")"
}

var instanceOrVolumeID = lazy.Regexp(`^(i|vol)-[0-9a-f]*$`)

var requestID = lazy.Regexp(`^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$`)

// explainRequest shows the outcome of an API call. A refused launch leaves nothing but its audit record.
func explainRequest(ctx context.Context, c *cli.Command, id string) error {
	var found admin.Calls
	q := url.Values{"request": {id}, "last": {"100"}}
	if err := admin.NewClient(dir(c)).Call(ctx, "GET", "/audit?"+q.Encode(), &found); err != nil {
		return err
	}
	n := slices.IndexFunc(found.Records, func(e audit.Event) bool { return e.RequestID == id })
	if n < 0 {
		return fmt.Errorf("the audit trail has no request %s; eucad audit --failed lists refused requests", id)
	}
	e := found.Records[n]
	if c.Bool("json") {
		return printJSON(c, e)
	}
	outcome := "succeeded"
	if e.Error != "" {
		outcome = "failed with " + e.Error
	}
	lines := []string{fmt.Sprintf("%s by account %s at %s %s", e.Name,
		cmp.Or(accountText(ctx, c, e.Who.Account), "unknown"), e.Time.Format("2006-01-02 15:04:05 MST"), outcome)}
	if e.Who.Principal() != "" {
		lines = append(lines, "Caller: "+e.Who.ARN)
	}
	if e.Message != "" {
		lines = append(lines, e.Message)
	}
	for _, name := range slices.Sorted(maps.Keys(e.Parameters)) {
		lines = append(lines, "  "+name+"="+e.Parameters[name])
	}
	for _, r := range e.Resources {
		lines = append(lines, "Changed "+r.ARN)
	}
	for _, line := range lines {
		fmt.Fprintln(c.Writer, harmless(line, ""))
	}
	return nil
}
