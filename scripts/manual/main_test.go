package main

import (
	"os"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"eucad/roles/command"
)

func TestReferenceIsCurrent(t *testing.T) {
	t.Parallel()
	got, err := os.ReadFile(root + "docs/reference/commands.md")
	if err != nil {
		t.Fatal(err)
	}
	if string(got) != reference(command.App()) {
		t.Error("docs/reference/commands.md differs from the help texts: run go generate ./scripts/manual and commit")
	}
}

func TestReference(t *testing.T) {
	t.Parallel()
	listen := &cli.StringFlag{Name: "listen", Value: ":80", Usage: "listen on `ADDRESS`"}
	got := reference(&cli.App{Name: "eucad", Flags: []cli.Flag{listen}, Commands: []*cli.Command{
		{Name: "setup", Usage: "set up", Flags: []cli.Flag{listen}},
		{Name: "node", Usage: "manage nodes", Subcommands: []*cli.Command{{
			Name: "drain", Usage: "empty a node", ArgsUsage: "NAME", Description: "Example:\n\n   eucad node drain n1",
			Flags: []cli.Flag{&cli.BoolFlag{Name: "live", Aliases: []string{"l"}, Usage: "match a|b or t3.*"}},
		}}},
	}})
	for _, want := range []string{
		"| [node](#eucad-node) | Manage nodes |\n",
		"| `--listen ADDRESS` | Listen on ADDRESS (default: \":80\") |\n",
		"It takes the [server options](#server-options).\n\n## eucad node\n",
		"### eucad node drain\n\nEmpty a node.\n\n```text\neucad node drain [options] NAME\n```\n",
		"Example:\n\n```text\n   eucad node drain n1\n```\n",
		"| `--live, -l` | Match a\\|b or t3.\\* |\n",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("the reference lacks %q:\n%s", want, got)
		}
	}
}
