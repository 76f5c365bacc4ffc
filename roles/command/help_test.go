package command

import (
	"strings"
	"testing"

	"github.com/urfave/cli/v3"
)

func helpOf(t *testing.T, line string) string {
	t.Helper()
	var out strings.Builder
	if err := Run(t.Context(), strings.Fields(line), &out, Program{}); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func TestHelpIsGrouped(t *testing.T) {
	help := helpOf(t, "eucad --help")
	if _, rest, ok := strings.Cut(help, ungrouped+":\n"); ok {
		rest, _, _ = strings.Cut(rest, "\n\n")
		t.Errorf("add these to commandTasks or optionTasks:\n%s", rest)
	}
	if bare := helpOf(t, "eucad"); bare != help {
		t.Errorf("without arguments, eucad prints another help:\n%s", bare)
	}
	app, setup := App(), helpOf(t, "eucad setup --help")
	for _, c := range app.VisibleCommands() {
		if strings.Count(help, "\n     "+strings.Join(c.Names(), ", ")+" ") != 1 {
			t.Errorf("the help does not list %s once", c.Name)
		}
	}
	for _, f := range app.Command("setup").VisibleFlags() {
		syntax, _ := DescribeOption(f)
		if entry := "\n     " + syntax; strings.Count(help, entry) != 1 || strings.Count(setup, entry) != 1 {
			t.Errorf("the help does not list %s once", syntax)
		}
	}

	app.Commands = append(app.Commands, &cli.Command{Name: "new"})
	if groups := CommandGroups(app); groups[len(groups)-1].Title != ungrouped {
		t.Error("a command without a task is not noticed")
	}
}

func TestHelpHasExamples(t *testing.T) {
	for _, e := range examples {
		help := helpOf(t, e.command+" --help")
		for line := range strings.Lines(e.lines) {
			if !strings.Contains(help, line) {
				t.Errorf("%s --help lacks %q", e.command, line)
			}
		}
	}
}
