package scaling

import (
	"al.essio.dev/pkg/shellescape"

	"eucad/api/console/ui"
)

// command returns a command of the AWS CLI for a group, for what its pages show but cannot change.
func command(label, group, action string, options ...string) ui.Code {
	words := append([]string{"aws", "autoscaling", action, "--auto-scaling-group-name=" + group}, options...)
	return ui.Code{Label: label, Text: shellescape.QuoteCommand(words)}
}
