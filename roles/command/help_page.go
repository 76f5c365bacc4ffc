package command

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"eucad/roles/command/deploy"
)

// A helpLine describes a few commands in one line of eucad --help. Their own help has the details.
type helpLine struct{ names, summary string }

// mainHelp must fit two screens. Commands that are easily confused have a line each.
var mainHelp = []struct {
	title string
	lines []helpLine
}{
	{"Get started", []helpLine{
		{"sim setup", "run a simulated cloud; make this host a real one"},
		{"credentials console", "print an access key; a link to the web console"},
		{"image pack cdk-template", "import images; Lambda runtimes; bootstrap the CDK"},
	}},
	{"Monitor and troubleshoot", []helpLine{
		{"status", "show health, capacity, backups and work in progress"},
		{"top events tasks", "watch the load; state changes; long operations"},
		{"doctor", "diagnose the setup of hosts, and show each fix"},
		{"check", "verify the databases and the stored data"},
		{"selftest", "prove each node with a real guest"},
		{"explain audit", "show why a resource waits; search API calls"},
		{"metrics report", "print Prometheus metrics; write a support bundle"},
	}},
	{"Manage tenants", []helpLine{
		{"account sso", "manage accounts and quotas; set up single sign-on"},
		{"instances", "list instances with their names, owners and nodes"},
		{"instance", "stop, terminate or migrate one instance"},
		{"site-network", "connect VPCs to your own networks without NAT"},
		{"usage sla", "report usage and cost; report service levels"},
	}},
	{"Add and maintain hosts", []helpLine{
		{"install pxe token", "add hosts over SSH; by network boot; with a token"},
		{"upgrade uninstall purge", "upgrade all hosts; remove empty ones; wipe this one"},
		{"node", "list, drain and remove the hosts that run instances"},
		{"frontend", "list and switch the hosts that serve the API"},
		{"members", "list the live hosts of all roles, from gossip"},
		{"zone rebalance", "add zones; preview moves that relieve busy nodes"},
		{"database ca", "move between SQLite and PostgreSQL; replace CAs"},
		{"automation", "hold automatic terminations during maintenance"},
	}},
	{"Store, back up and recover data", []helpLine{
		{"volume", "list volumes with their owners, pools and instances"},
		{"pool", "list the pools that hold volumes, and move volumes"},
		{"backup restore", "back up the cloud; restore all of it, or one item"},
		{"recycle-bin", "list or purge deleted volumes, snapshots and images"},
		{"rds", "give a deleted database's data back to its owner"},
		{"storage", "continue after stored data is damaged or lost"},
		{"orphan", "adopt or remove guests and data that have no record"},
		{"deletions", "resume the deletions that a restore has paused"},
	}},
}

// A helpPage has the commands that the main help leaves out.
type helpPage struct {
	name, summary string
	task
}

var helpPages = []helpPage{
	{"hooks", "commands for systemd, SELinux, Slurm and the shell",
		task{"Integrate with systemd, SELinux, Slurm and the shell", "shutdown-guests setup-selinux slurm print"}},
	{"research", "trace and replay, which compare scheduling policies",
		task{"Study scheduling policies", "trace replay"}},
}

// serverPage is the name of the page with the server's options.
const serverPage = "server"

const serverVariables = "Every server option can also be set as an environment variable, such as EUCAD_PEER_LISTEN " +
	"for\n--peer-listen. The systemd service reads them from " + deploy.ConfFile + ", which eucad setup writes."

// commandTasks returns the groups of the main help, and then those of the other pages.
func commandTasks() (all []task) {
	for _, group := range mainHelp {
		t := task{title: group.title}
		for _, line := range group.lines {
			t.names += " " + line.names
		}
		all = append(all, t)
	}
	for _, page := range helpPages {
		all = append(all, page.task)
	}
	return append(all, task{"Get help", "help"})
}

// mainHelpText returns what eucad --help prints.
func mainHelpText(app *cli.Command) string {
	var b strings.Builder
	line := func(names, summary string) { fmt.Fprintf(&b, "  %-25s  %s\n", names, summary) }
	b.WriteString("Usage: eucad COMMAND [options] [arguments]\n       eucad COMMAND --help, or eucad --version\n")
	for _, group := range mainHelp {
		fmt.Fprintf(&b, "\n%s:\n", group.title)
		for _, l := range group.lines {
			names := slices.DeleteFunc(strings.Fields(l.names), func(name string) bool { return app.Command(name) == nil })
			if len(names) > 0 {
				line(strings.Join(names, ", "), l.summary)
			}
		}
	}
	b.WriteString("\nMore help:\n")
	line("eucad help "+serverPage, "the options of the server, eucad --role ROLE")
	for _, page := range helpPages {
		line("eucad help "+page.name, page.summary)
	}
	return b.String()
}

func helpCommand() *cli.Command {
	names := serverPage
	for _, page := range helpPages {
		names += "|" + page.name
	}
	return &cli.Command{Name: "help", ArgsUsage: "[" + names + "]", Action: showHelpPage,
		Usage: "show the server's options, or the commands that eucad --help leaves out"}
}

func showHelpPage(_ context.Context, c *cli.Command) error {
	var b strings.Builder
	app, name := c.Root(), c.Args().First()
	at := slices.IndexFunc(helpPages, func(page helpPage) bool { return page.name == name })
	switch {
	case name == "":
		b.WriteString(mainHelpText(app))
	case name == serverPage:
		fmt.Fprintf(&b, "Usage: eucad --role ROLE [options]\n\n%s\n\nOptions:%s", serverVariables,
			optionsText(OptionGroups(App()))) // the cli package has added its own options to app
	case at >= 0:
		fmt.Fprintf(&b, "%s:\n", helpPages[at].title)
		for command := range strings.FieldsSeq(helpPages[at].names) {
			writeEntry(&b, command, app.Command(command).Usage, commandColumn)
		}
		b.WriteString("\nFor the options of a command, run: eucad COMMAND --help\n")
	case app.Command(name) != nil:
		return fmt.Errorf("%s is a command; run eucad %[1]s --help", name)
	default:
		return fmt.Errorf("there is no help page %q; usage: eucad help %s", name, c.ArgsUsage)
	}
	_, err := fmt.Fprint(c.Writer, b.String())
	return err
}
