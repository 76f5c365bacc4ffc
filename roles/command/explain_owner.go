package command

import (
	"context"
	"fmt"
	"io"
	"net/url"
	"strings"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
)

func explainOwner(ctx context.Context, c *cli.Command, name string) error {
	var e admin.OwnerExplanation
	path := "/owners/explain?name=" + url.QueryEscape(name)
	if err := admin.NewClient(dir(c)).Call(ctx, "GET", path, &e); err != nil {
		return err
	}
	switch {
	case c.Bool("json"):
		return printJSON(c, e)
	case e.Stack != nil:
		printStack(c.Writer, e.Stack, accountText(ctx, c, e.Stack.Account))
	case e.Function != nil:
		printFunction(c.Writer, e.Function, accountText(ctx, c, e.Function.Account))
	case e.Database != nil:
		printDatabase(c.Writer, e.Database, accountText(ctx, c, e.Database.Account))
	default:
		printGroup(c.Writer, e.Group, accountText(ctx, c, e.Group.Account))
	}
	return nil
}

// printOwners takes ARNs, which may be "".
func printOwners(out io.Writer, group, stack string) {
	if _, name, ok := strings.Cut(group, ":autoScalingGroupName/"); ok {
		printReasons(out, "", "It belongs to the Auto Scaling group "+name+".")
	}
	if parts := strings.Split(stack, "/"); len(parts) == 3 {
		printReasons(out, "", "It belongs to the stack "+parts[1]+".")
	}
}

func printStack(out io.Writer, s *admin.StackExplanation, account string) {
	fmt.Fprintf(out, "The stack %s of account %s is %s\n", s.Name, account, s.Status)
	printReasons(out, "", s.Reason)
	printOwners(out, "", s.Parent)
	printResource := func(r *admin.StackResource) {
		printReasons(out, "  ", strings.TrimSpace(fmt.Sprintf("%s (%s) %s %s", r.LogicalID, r.Type, r.Status, r.PhysicalID)))
		printReasons(out, "    ", r.Reason)
	}
	if s.FirstFailure != nil {
		fmt.Fprintln(out, "\nThe first failure of its latest operation:")
		printResource(s.FirstFailure)
	}
	complete := 0
	for _, r := range s.Resources {
		if strings.HasSuffix(string(r.Status), "_COMPLETE") {
			complete++
		}
	}
	fmt.Fprintf(out, "\nComplete resources: %d of %d\n", complete, len(s.Resources))
	for _, r := range s.Resources {
		if !strings.HasSuffix(string(r.Status), "_COMPLETE") {
			printResource(&r)
		}
	}
}

func printGroup(out io.Writer, g *admin.GroupExplanation, account string) {
	const layout = "2006-01-02 15:04:05 MST"
	fmt.Fprintf(out, "The Auto Scaling group %s of account %s has %d of %d in service (minimum %d, maximum %d)\n",
		harmless(g.Name, ""), account, g.InService, g.Desired, g.Min, g.Max)
	printOwners(out, "", g.Stack)
	if g.Deleting {
		fmt.Fprintln(out, "It is being deleted.")
	}
	if len(g.Suspended) > 0 {
		fmt.Fprintln(out, "Suspended processes:", strings.Trim(fmt.Sprint(g.Suspended), "[]"))
	}
	if !g.Retry.IsZero() {
		fmt.Fprintf(out, "After a failure, it launches no instance until %s.\n", g.Retry.Format(layout))
	}
	if g.Refresh != "" {
		printReasons(out, "", "Its instance refresh is "+g.Refresh)
	}
	for n, i := range g.Instances {
		if n == 0 {
			fmt.Fprintln(out, "\nInstances:")
		}
		if fmt.Fprintf(out, "  %s in %s is %s", i.ID, i.Zone, i.State); i.Warm {
			fmt.Fprint(out, " in the warm pool")
		}
		if i.Unhealthy != "" {
			fmt.Fprint(out, ", and unhealthy")
		}
		fmt.Fprintln(out)
		printReasons(out, "    ", i.Unhealthy, i.Postponed)
	}
	for n, a := range g.Activities {
		if n == 0 {
			fmt.Fprintln(out, "\nLatest activities:")
		}
		printReasons(out, "  ", a.Started.Format(layout)+" "+a.Status+": "+a.Description)
		if strings.Contains(a.Description, a.Message) {
			a.Message = ""
		}
		printReasons(out, "    ", a.Message, a.Cause)
	}
}
