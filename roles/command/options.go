package command

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"
)

// checkOptions refuses the options that the cli package would accept and then drop: all but the last of a repeated
// one, and those before the name of their command. It also names the replacement of a retired option or command, and
// keeps what follows "--" from selecting a subcommand.
func checkOptions(app *cli.Command, args []string) error {
	cmd, path := app, "eucad"
	values, early := map[string]string{}, "" // early is an option of cmd that no subcommand reads
	for at := 1; at < len(args); at++ {
		if args[at] == "--" {
			cmd.Commands = nil // the program of eucad sim may have the name of a subcommand
			break
		}
		if !strings.HasPrefix(args[at], "-") {
			if err := refuseRetired(path, args[at]); err != nil {
				return err
			}
			sub := cmd.Command(args[at])
			// With --help, the cli package would show the parent's help and succeed.
			if sub == nil && (cmd == app || len(cmd.Flags) == 0) && slices.ContainsFunc(args[at:], isHelp) {
				return unknownCommand(path, args[at])
			}
			if sub == nil {
				cmd = &cli.Command{Flags: cmd.Flags} // the arguments have begun
				continue
			}
			if values["dir"] != "" && path == "eucad sim" { // these find their simulator by --endpoint
				early = "dir"
			}
			if early != "" && sub.Name != "setup" { // setup reads the server's options on either side
				return fmt.Errorf("--%s has no effect before %q; a command's options follow its name", early, sub.Name)
			}
			cmd, path = sub, path+" "+sub.Name
			continue
		}
		name, value, inline := strings.Cut(strings.TrimLeft(args[at], "-"), "=")
		if err := refuseRetired(path, "--"+name); err != nil {
			return err
		}
		i := slices.IndexFunc(cmd.Flags, func(f cli.Flag) bool { return slices.Contains(f.Names(), name) })
		if i < 0 {
			continue // the cli package reports it
		}
		if !inline && cmd.Flags[i].(cli.DocGenerationFlag).TakesValue() && at+1 < len(args) {
			at++
			value = args[at]
		}
		if name = cmd.Flags[i].Names()[0]; name != "dir" {
			early = name
		} else if value == "" { // an unset shell variable must not select the default cloud
			return fmt.Errorf("--%s is empty", name)
		}
		_, repeatable := cmd.Flags[i].(*cli.StringSliceFlag)
		if first, repeated := values[name]; repeated && !repeatable && first != value {
			return fmt.Errorf("--%s is given more than once, with different values; it takes only one", name)
		}
		values[name] = value
	}
	return nil
}

func isHelp(arg string) bool { return arg == "--help" || arg == "-h" }

// arguments stands for a command's arguments in dependencies.
const arguments = "arguments"

// dependencies lists the options that have no effect without any of some others, or with any of them.
var dependencies = []struct{ command, options, without, with, unless string }{
	{command: "account delete", options: "no-wait", without: "now"},
	{command: "credentials", options: "env", with: "json"},
	{command: "credentials", options: "write profile", with: "json env"},
	{command: "doctor", options: "cloud libvirt pci-devices", with: "firewall"},
	{command: "instances", options: "all-accounts", with: "account"},
	{command: "node approve", options: "name zone again", without: arguments},
	{command: "node drain", options: "live", with: "restart stop"},
	{command: "node drain", options: "restart", with: "stop"},
	{command: "node maintain", options: "ready timeout allow-restart allow-outage no-selftest", with: "abandon"},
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
	{command: "upgrade", options: "package " + arguments, with: "rollback"},
}

// checked returns an action that first refuses surplus arguments, and options that would have no effect.
func checked(action cli.ActionFunc) cli.ActionFunc {
	return func(ctx context.Context, c *cli.Command) error {
		if err := cmp.Or(noArguments(c), checkDependencies(c)); err != nil {
			return err
		}
		return action(ctx, c)
	}
}

// noArguments refuses arguments beyond those of the command's usage.
func noArguments(c *cli.Command) error {
	usage := c.ArgsUsage
	if n := len(strings.Fields(usage)); c.NArg() > n && !strings.ContainsAny(usage, ".…") {
		return fmt.Errorf("unexpected argument %q; usage: %s", c.Args().Get(n),
			strings.TrimSpace(c.FullName()+" [options] "+usage))
	}
	return nil
}

func checkDependencies(c *cli.Command) error {
	isOn := func(name string) bool {
		return name == arguments && c.Args().Present() || c.IsSet(name) && c.Value(name) != false
	}
	spell := strings.NewReplacer("--"+arguments, "an argument").Replace
	for _, d := range dependencies {
		with, without := strings.Fields(d.with), strings.Fields(d.without)
		for name := range strings.FieldsSeq(d.options) {
			if "eucad "+d.command != c.FullName() || !isOn(name) || d.unless != "" && isOn(d.unless) {
				continue
			}
			if i := slices.IndexFunc(with, isOn); i >= 0 {
				return fmt.Errorf("%s cannot be combined with --%s", spell("--"+name), with[i])
			}
			if len(without) > 0 && !slices.ContainsFunc(without, isOn) {
				return fmt.Errorf("--%s needs %s", name, spell("--"+strings.Join(without, " or --")))
			}
		}
	}
	return nil
}

// usageError keeps the help out of standard output, which a shell may evaluate or a program may parse.
func usageError(_ context.Context, c *cli.Command, err error, _ bool) error {
	return fmt.Errorf("%w; see %s --help", err, c.FullName())
}

// warn reports what was skipped or assumed. --quiet does not hide it.
func warn(c *cli.Command, format string, args ...any) {
	fmt.Fprintln(c.ErrWriter, harmless(fmt.Sprintf(format, args...), ""))
}
