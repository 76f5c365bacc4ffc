package command

import (
	"context"
	"fmt"
	"io"
	"os/exec"
	"strings"
	"testing"

	"github.com/urfave/cli/v3"
)

func TestOptionsStandAnywhere(t *testing.T) {
	for in, want := range map[string]string{
		"eucad account create bob --json":          "[bob] true",
		"eucad --dir /x account create --json bob": "[bob] true",
		"eucad account create bob --dir /x":        "[bob] false",
		"eucad account create --json -- -f":        "[-f] true",
		"eucad account create -- --json":           "[--json] false",
	} {
		app, got := newApp(io.Discard, program), ""
		app.Command("account").Command("create").Action = func(_ context.Context, c *cli.Command) error {
			got = fmt.Sprint(c.Args().Slice(), " ", c.Bool("json"))
			return nil
		}
		if err := runApp(t.Context(), app, strings.Fields(in)); got != want || err != nil {
			t.Errorf("%s: got %s, %v; want %s", in, got, err, want)
		}
	}
}

// The cli package lets subcommands inherit options, and exits with the status of any program in an error's chain.
func TestNoDefaultsOfTheLibrary(t *testing.T) {
	for _, line := range []string{"eucad account list --role all", "eucad backup list --to x", "eucad sim env --nodes 1"} {
		err := Run(t.Context(), strings.Fields(line), io.Discard, program)
		if err == nil || !strings.Contains(err.Error(), "not defined") {
			t.Errorf("%s: %v", line, err)
		}
	}
	App().Walk(func(c *cli.Command) error {
		for _, f := range c.Flags {
			if local, can := f.(cli.LocalFlag); can && !local.IsLocal() && len(c.Commands) > 0 {
				t.Errorf("subcommands of %s would inherit %v; add its type to prepareFlags", c.Name, f.Names())
			}
		}
		return nil
	})
	app, failed := newApp(io.Discard, program), fmt.Errorf("ssh: %w", exec.Command("false").Run())
	app.Command("members").Action = func(context.Context, *cli.Command) error { return failed }
	if err := runApp(t.Context(), app, []string{"eucad", "members"}); err != failed {
		t.Errorf("got %v, want %v", err, failed)
	}
}

// An argument that a command would not read is refused: who gives it means something.
func TestStrayArguments(t *testing.T) {
	for args, want := range map[string]string{
		"eucad credentials --env alice": `unexpected argument "alice"; usage: eucad credentials`,
		"eucad account list bob":        `unexpected argument "bob"; usage: eucad account list`,
		"eucad account lst":             `unknown command "lst"`,
		"eucad nonsense --help":         `unknown command "nonsense"`,
		"eucad account lst -h":          `unknown command "lst"`,
		"eucad nonsense":                `unknown command "nonsense"`,
	} {
		err := Run(t.Context(), strings.Fields(args), io.Discard, program)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", args, err, want)
		}
	}
}

func TestReplaceSection(t *testing.T) {
	const head, section = "[profile eucad]", "[profile eucad]\nregion = r\n"
	for name, tt := range map[string]struct{ in, want string }{
		"empty":  {"", section},
		"others": {"[default]\na = b\n", "[default]\na = b\n\n" + section},
		"replaced": {"[default]\na = b\n\n[profile eucad]\nregion = old\nx = y\n\n[profile z]\nc = d\n",
			"[default]\na = b\n\n" + section + "\n[profile z]\nc = d\n"},
	} {
		if got := replaceSection(tt.in, head, section); got != tt.want {
			t.Errorf("%s: got\n%s\nwant\n%s", name, got, tt.want)
		}
	}
}
