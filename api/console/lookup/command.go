package lookup

import (
	"slices"
	"strings"

	"al.essio.dev/pkg/shellescape"

	"eucad/store/cloud"
)

// Command returns a command of "aws ec2" for a POSIX shell. Each option is a flag with its arguments.
func Command(site cloud.Site, subcommand string, options ...[]string) string {
	common := [][]string{{"--region", site.Region}}
	if site.Endpoint != "" {
		common = append(common, []string{"--endpoint-url", site.Endpoint})
	}
	lines := []string{"aws ec2 " + subcommand}
	for _, option := range slices.Concat(common, options) {
		lines = append(lines, shellescape.QuoteCommand(option))
	}
	return strings.Join(lines, " \\\n  ")
}
