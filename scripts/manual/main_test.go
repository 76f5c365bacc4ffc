package main

import (
	"strings"
	"testing"

	"github.com/urfave/cli/v3"
)

func TestReferenceIsCurrent(t *testing.T) {
	t.Parallel()
	pages, err := generate()
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range pages {
		if read(t, name) != want {
			t.Errorf("%s differs from the code: run go generate ./scripts/manual and commit", name)
		}
	}
}

func TestMetricsAreComplete(t *testing.T) {
	t.Parallel()
	for _, file := range git(t, "grep", "-lE", `prometheus/client_golang|^package metric$`, "--", "*.go", ":!*_test.go",
		":!api/console/metric") { // CloudWatch's pages
		if file != metricsFile {
			t.Errorf("%s can define metrics, but the reference has only those of %s", file, metricsFile)
		}
	}
}

func TestReference(t *testing.T) {
	t.Parallel()
	listen := &cli.StringFlag{Name: "listen", Value: ":80", Usage: "listen on `ADDRESS`"}
	got := commandsPage(&cli.Command{Name: "eucad", Flags: []cli.Flag{listen}, Commands: []*cli.Command{
		{Name: "setup", Usage: "set up", Flags: []cli.Flag{listen}},
		{Name: "node", Usage: "manage nodes", Commands: []*cli.Command{{
			Name: "drain", Usage: "empty a node", ArgsUsage: "NAME", Description: "Example:\n\n   eucad node drain n1",
			Flags: []cli.Flag{&cli.BoolFlag{Name: "live", Aliases: []string{"l"}, Usage: "match a|b or t3.*"}},
		}}},
	}})
	for _, want := range []string{
		"| Add and maintain hosts | [node](#eucad-node) | Manage nodes |\n",
		"| `--listen ADDRESS` | Listen on ADDRESS (default: \":80\") |\n",
		"It takes the [server options](#server-options).\n\n## Add and maintain hosts\n\n### eucad node\n",
		"### eucad node drain\n\nEmpty a node.\n\n```text\neucad node drain [options] NAME\n```\n",
		"Example:\n\n```text\n   eucad node drain n1\n```\n",
		"| `--live, -l` | Match a\\|b or t3.\\* |\n",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("the reference lacks %q:\n%s", want, got)
		}
	}
}
