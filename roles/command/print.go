package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"

	docs "github.com/urfave/cli-docs/v3"
	"github.com/urfave/cli/v3"

	"eucad/roles/command/deploy"
	"eucad/roles/command/slurm"
)

// printCommand makes what else tells of the command line, so that all of it says what the help does.
func printCommand() *cli.Command {
	return &cli.Command{
		Name: "print", ArgsUsage: "bash|zsh|man|conf|slurm-hook",
		Usage: "print shell completions, the man page, the default configuration file, or Slurm's hook",
		Action: func(_ context.Context, c *cli.Command) (err error) {
			var text string
			switch c.Args().First() {
			case "bash":
				text = fmt.Sprintf(bashCompletion, choices("", c.Root().Flags, c.Root().Commands))
			case "zsh":
				text = fmt.Sprintf(zshCompletion, choices("", c.Root().Flags, c.Root().Commands))
			case "man":
				text, err = docs.ToManWithSection(c.Root(), 8)
			case "conf":
				text = freshConf()
			case "slurm-hook":
				text = slurm.Script
			default:
				err = errors.New("usage: eucad print " + c.ArgsUsage)
			}
			fmt.Fprint(c.Writer, text)
			return err
		},
	}
}

const bashCompletion = `_eucad() {
	local choices
	case "${COMP_WORDS[*]:1:COMP_CWORD-1} " in
%s	esac
	mapfile -t COMPREPLY < <(compgen -W "$choices" -- "${COMP_WORDS[COMP_CWORD]}")
}
complete -o default -F _eucad eucad
`

const zshCompletion = `#compdef eucad
	local choices
	case "${words[2,CURRENT-1]} " in
%s	esac
	compadd -- ${=choices} || _files
`

// choices returns a shell's cases of what may follow on a command, and on those below it.
func choices(command string, flags []cli.Flag, below []*cli.Command) (cases string) {
	var words []string
	for _, c := range below {
		cases += choices(command+c.Name+" ", c.Flags, c.Commands)
		words = append(words, c.Name)
	}
	for _, f := range flags {
		words = append(words, "--"+f.Names()[0])
	}
	return cases + fmt.Sprintf("\t%q*) choices=%q ;;\n", command, strings.Join(words, " "))
}

// freshConf returns all settings with their help.
func freshConf() string {
	text := "# Settings of eucad.service. Each variable corresponds to an option of eucad.\n" +
		"# Change them with eucad setup, or edit this file and run: systemctl restart eucad\n"
	lines := regexp.MustCompile(`(.{1,100})( |$)`)
	for _, f := range append(serveFlags(), dirFlag) {
		if name, doc := f.Names()[0], f.(cli.DocGenerationFlag); !strings.HasPrefix(name, "sim-") {
			text += "\n" + lines.ReplaceAllString(strings.ReplaceAll(doc.GetUsage(), "`", ""), "# $1\n")
			text += "#" + deploy.Variable(name) + "=" + strings.Trim(cmp.Or(doc.GetDefaultText(), doc.GetValue()), `"`) + "\n"
		}
	}
	return string(deploy.Conf(text).With("EUCAD_ROLE", "all").With("EUCAD_METRICS", "127.0.0.1:8778"))
}
