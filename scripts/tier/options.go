package tier

import (
	"slices"
	"strings"
)

// repeatable are the options that tests give several times, for several values.
var repeatable = []string{"--role", "--volume-pool", "--bring-back", "--parameter", "--package"}

// LastOptions joins the parts of a command line for eucad, and keeps only the last of each repeated "--name value".
// eucad refuses such repetitions, but tests override their harness's options with them.
func LastOptions(parts ...[]string) (out []string) {
	args := slices.Concat(parts...)
	for i := 0; i < len(args); i++ {
		overrides := func(later string) bool { return later == args[i] || strings.HasPrefix(later, args[i]+"=") }
		if strings.HasPrefix(args[i], "--") && !slices.Contains(repeatable, args[i]) &&
			slices.ContainsFunc(args[i+1:], overrides) && !strings.HasPrefix(args[i+1], "--") {
			i++
			continue
		}
		out = append(out, args[i])
	}
	return out
}
