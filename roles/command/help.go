package command

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"
)

// A task is a heading of the help, with the names of its commands or options in order. Names may have wildcards.
// The cli package's own categories are not used, because it sorts them alphabetically.
type task struct{ title, names string }

var optionTasks = []task{
	{"Run a host", "role dir region zones"},
	{"Serve clients", "listen endpoint console console-url serial-ssh tls-* acme insecure-http trusted-proxies"},
	{"Connect hosts", "peer-listen join token mesh"},
	{"Connect instances", "public-* ipv6-range domain dns-listen aws-names guests-reach"},
	{"Run and place instances", "hypervisor libvirt policy types pci-devices *-overcommit"},
	{"Lend a workstation or batch node", "lend-*"},
	{"Share a host with other work", "host-routing node-cpus node-memory proxy*"},
	{"Configure CPUs and memory", "cpu-model numa dedicated-cpus huge-pages nested-virtualization"},
	{"Store data", "volumes volume-pool objects* unencrypted-buckets database*"},
	{"Schedule backups", "backup-every full-backup-* tenant-restores"},
	{"Monitor and report", "log metrics prices sla usage-days"},
	{"Send notifications", "notify smtp* sns-reach"},
	{"Simulate hosts", "sim-*"},
}

func restoreTasks() []task {
	return []task{
		{"Any restore", "key dry-run quiet dir"},
		{"The whole cloud, while eucad is stopped",
			"rewind take-over partial skip-objects objects database database-pass*"},
		{"One database, while eucad is stopped", "database-only"},
		{"Copy a volume or bucket, while eucad runs", "volume bucket as"},
		{"Bring back what was deleted, while eucad runs", "deleted " + itemFlagNames()},
		{"Lift the holds on accounts after a restore", "confirm yes"},
	}
}

// ungrouped is the title for what no task names. TestHelpIsGrouped keeps it out of releases.
const ungrouped = "Other"

// A Group holds the commands or options for one task.
type Group[T any] struct {
	Title string
	Items []T
}

// CommandGroups returns the top-level commands in the order of the help.
func CommandGroups(app *cli.Command) []Group[*cli.Command] {
	return groupByTask(commandTasks(), app.VisibleCommands())
}

// OptionGroups returns the server's options in the order of the help.
func OptionGroups(app *cli.Command) []Group[cli.Flag] {
	return groupByTask(optionTasks, app.VisibleFlags())
}

func groupByTask[T interface{ Names() []string }](tasks []task, items []T) (groups []Group[T]) {
	left := make([]string, len(items)) // the names of the items that have no group yet
	for i, item := range items {
		left[i] = item.Names()[0]
	}
	for _, t := range append(slices.Clip(tasks), task{ungrouped, "*"}) {
		g := Group[T]{Title: t.title}
		for pattern := range strings.FieldsSeq(t.names) {
			for i, name := range left {
				if ok, _ := path.Match(pattern, name); ok && name != "" {
					g.Items, left[i] = append(g.Items, items[i]), ""
				}
			}
		}
		if len(g.Items) > 0 {
			groups = append(groups, g)
		}
	}
	return groups
}

// DescribeOption returns how an option is written, and its help.
func DescribeOption(f cli.Flag) (syntax, usage string) {
	syntax, usage, _ = strings.Cut(f.String(), "\t")
	syntax, _, _ = strings.Cut(syntax, " [") // a repeatable flag names itself twice
	return syntax, usage
}

const helpHead = `NAME:
   {{template "helpNameTemplate" .}}

USAGE:
   {{template "usageTemplate" .}}

DESCRIPTION:
   {{template "descriptionTemplate" .}}
`

// setHelp adds the examples, and groups the help of eucad itself and of the commands with many options.
func setHelp(app *cli.Command) {
	addExamples(app)
	app.CustomRootCommandHelpTemplate = mainHelpText(app)
	app.Command("setup").CustomHelpTemplate = helpHead + "\nOPTIONS:" + optionsText(OptionGroups(app))
	restore := app.Command("restore")
	groups := groupByTask(restoreTasks(), restore.VisibleFlags())
	restore.CustomHelpTemplate = helpHead + "\nOPTIONS:" + optionsText(groups)
}

func optionsText(groups []Group[cli.Flag]) string {
	var b strings.Builder
	for _, g := range groups {
		fmt.Fprintf(&b, "\n   %s:\n", g.Title)
		for _, f := range g.Items {
			syntax, usage := DescribeOption(f)
			writeEntry(&b, syntax, usage, optionColumn)
		}
	}
	return b.String()
}

// The columns at which descriptions start and end.
const commandColumn, optionColumn, helpWidth = 22, 34, 100

// writeEntry writes a name, and its description wrapped to the right of column.
func writeEntry(b *strings.Builder, name, description string, column int) {
	line := fmt.Sprintf("%-*s ", column-2, "     "+name)
	for i, word := range strings.Fields(description) {
		if n := len([]rune(line)); i == 0 && n >= column || n+1+len(word) > helpWidth {
			b.WriteString(strings.TrimRight(line, " ") + "\n")
			line = strings.Repeat(" ", column-1)
		}
		line += " " + word
	}
	b.WriteString(line + "\n")
}
