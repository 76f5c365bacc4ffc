package command

import (
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"
)

// dependencies lists the options that have no effect without any of some others, or with any of them. Releases have
// accepted these command lines, so they get a warning and no error.
var dependencies = []struct{ command, options, without, with, unless string }{
	{command: "credentials", options: "env", with: "json"},
	{command: "credentials", options: "write profile", with: "json env"},
	{command: "doctor", options: "cloud libvirt", with: "firewall"},
	{command: "instances", options: "all-accounts", with: "account"},
	{command: "replay", options: "cpu-overcommit memory-overcommit", without: "nodes generate", unless: "batch-log"},
	{command: "replay", options: "format", without: "trace"},
	{command: "replay", options: "spot-share spot-max-price retry-for lifetime-hints", without: "trace generate"},
	{command: "replay", options: "jitter", without: "boot-time shutdown-time migration-time"},
	{command: "replay", options: "seed", without: "generate jitter spot-share hint-error policy"},
	{command: "replay", options: "hint-error", without: "lifetime-hints"},
	{command: "replay", options: "vms per-hour daily-cycle lifetime distribution sizes spot accounts",
		without: "generate"},
	{command: "replay", options: "node-size", without: "generate", with: "nodes from-backup", unless: "batch-log"},
	{command: "replay", options: "load", without: "generate", with: "nodes from-backup batch-log"},
	{command: "restore", options: "database-password-file", with: "bucket volume"},
}

// warn reports what was skipped or assumed. --quiet does not hide it.
func warn(c *cli.Context, format string, args ...any) {
	fmt.Fprintln(c.App.ErrWriter, harmless(fmt.Sprintf(format, args...), ""))
}

// reportingUnused returns an action that also reports the parts of the command line that have no effect.
func reportingUnused(action cli.ActionFunc) cli.ActionFunc {
	return func(c *cli.Context) error {
		warnOfMisplaced(c)
		warnOfRepeated(c, c.Lineage()[1].Args().Tail())
		warnOfDependencies(c)
		err := action(c)
		usage := c.Command.ArgsUsage
		if n := len(strings.Fields(usage)); err == nil && c.NArg() > n && !strings.ContainsAny(usage, ".…") {
			warn(c, "warning: ignored the arguments %q", c.Args().Slice()[n:])
		}
		return err
	}
}

// warnOfMisplaced reports options that stand before the command's name. Only setup reads them there.
func warnOfMisplaced(c *cli.Context) {
	for _, parent := range c.Lineage()[1:] {
		if parent.Command == nil || c.Command.Name == "setup" {
			return
		}
		for _, f := range parent.Command.Flags {
			if name := f.Names()[0]; name != "dir" && !f.IsSet() && parent.IsSet(name) {
				warn(c, "warning: --%s has no effect before %q; a command's options follow its name", name, c.Command.Name)
			}
		}
	}
}

// warnOfRepeated reports options at the start of args that take one value and were given several.
func warnOfRepeated(c *cli.Context, args []string) {
	count := map[string]int{}
	for at := 0; at < len(args) && strings.HasPrefix(args[at], "-"); at += width(c.Command.Flags, args[at]) {
		name, _, _ := strings.Cut(strings.TrimLeft(args[at], "-"), "=")
		switch c.Value(name).(type) {
		case nil, bool, cli.StringSlice:
		default:
			if count[name]++; count[name] == 2 {
				warn(c, "warning: --%s is given more than once; only the last value counts", name)
			}
		}
	}
}

func warnOfDependencies(c *cli.Context) {
	isOn := func(name string) bool { return c.IsSet(name) && c.Value(name) != false }
	for _, d := range dependencies {
		with, without := strings.Fields(d.with), strings.Fields(d.without)
		for name := range strings.FieldsSeq(d.options) {
			if d.command != c.Command.Name || !isOn(name) || d.unless != "" && isOn(d.unless) {
				continue
			}
			if i := slices.IndexFunc(with, isOn); i >= 0 {
				warn(c, "warning: --%s has no effect with --%s", name, with[i])
			} else if len(without) > 0 && !slices.ContainsFunc(without, isOn) {
				warn(c, "warning: --%s has no effect without --%s", name, strings.Join(without, " or --"))
			}
		}
	}
}
