package command

import (
	"fmt"
	"io"
	"slices"

	"eucad/api/admin"
	"eucad/store/cloud"
)

func printFunction(out io.Writer, f *admin.FunctionExplanation, account string) {
	live := slices.DeleteFunc(slices.Clone(f.Guests), func(i admin.Instance) bool {
		return i.State != string(cloud.Running)
	})
	fmt.Fprintf(out, "The function %s (%s) of account %s has %s\n", f.Name, f.Runtime, account,
		admin.Plural(len(live), "running guest"))
	printReasons(out, "", f.Obstacles...)
	if len(live)+len(f.Obstacles) == 0 {
		fmt.Fprintln(out, "A guest starts with its next call, and ends after a few minutes without calls.")
	}
	printGuests(out, "Its guests", f.Guests)
	printGuests(out, "Its account's guests of this runtime that got no function", f.Spares)
}

func printGuests(out io.Writer, title string, guests []admin.Instance) {
	if len(guests) > 0 {
		fmt.Fprintf(out, "\n%s:\n", title)
	}
	for _, i := range guests {
		state := i.State
		if i.Node != "" {
			state += " on node " + i.Node
		}
		printReasons(out, "  ", fmt.Sprintf("%s (%s) is %s, since %s", i.ID, i.Service.Name(), state, ago(i.Since)))
		printReasons(out, "    ", i.Why)
	}
}

// printService takes nil for a tenant's own instance.
func printService(out io.Writer, g *admin.ServiceGuest) {
	switch {
	case g == nil:
	case g.Resource == "":
		printReasons(out, "", "It is a spare service guest of "+g.Service+".")
	default:
		printReasons(out, "", "It is a service guest for "+g.Resource+".")
	}
}
