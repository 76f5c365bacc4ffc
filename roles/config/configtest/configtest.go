// Package configtest has the settings of the clouds that tests start by their command line.
package configtest

import "slices"

// OneZone returns a server's arguments for a cloud with the single zone eucad-1a and without AWS's host names, in which
// a test knows where everything is. It keeps the options that args has, and leaves heads and nodes alone.
func OneZone(args []string) []string {
	if at := slices.Index(args, "--role"); at < 0 || args[at+1] != "all" && args[at+1] != "frontend" {
		return args
	}
	args = slices.Clone(args)
	for _, option := range [][]string{{"--region", "eucad-1"}, {"--zones", "1"}, {"--aws-names", "off"}} {
		if !slices.Contains(args, option[0]) {
			args = append(args, option...)
		}
	}
	return args
}
