package command

import (
	"fmt"
	"io"
	"regexp"
	"strings"
	"testing"
	"unicode/utf8"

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

func TestHelpFitsTwoScreens(t *testing.T) {
	help := helpOf(t, "eucad --help")
	lines := strings.Split(strings.TrimSuffix(help, "\n"), "\n")
	if len(lines) > 48 {
		t.Errorf("the help has %d lines, want at most 48", len(lines))
	}
	for _, line := range lines {
		if utf8.RuneCountInString(line) > 80 {
			t.Errorf("longer than 80 columns: %s", line)
		}
	}
	for _, line := range []string{"eucad", "eucad help"} {
		if other := helpOf(t, line); other != help {
			t.Errorf("%s prints another help:\n%s", line, other)
		}
	}
}

func TestHelpIsGrouped(t *testing.T) {
	app, pages := App(), helpOf(t, "eucad --help")
	for _, m := range regexp.MustCompile(`eucad help \w+`).FindAllString(pages, -1) {
		pages += helpOf(t, m)
	}
	restore := helpOf(t, "eucad restore --help")
	if _, rest, ok := strings.Cut(pages+restore, ungrouped+":\n"); ok {
		rest, _, _ = strings.Cut(rest, "\n\n")
		t.Errorf("add these to optionTasks or restoreTasks:\n%s", rest)
	}
	for _, c := range app.VisibleCommands() {
		entry := regexp.MustCompile(`(?m)^  (   )?([a-z-]+, )*` + c.Name + `(, [a-z-]+)*  `)
		if n := len(entry.FindAllString(pages, -1)); n != 1 && c.Name != "help" {
			t.Errorf("mainHelp and helpPages list %s %d times, want once", c.Name, n)
		}
	}
	for _, tt := range []struct{ command, help string }{
		{"setup", pages}, {"setup", helpOf(t, "eucad setup --help")}, {"restore", restore},
	} {
		for _, f := range app.Command(tt.command).VisibleFlags() {
			syntax, _ := DescribeOption(f)
			if entry := "\n     " + syntax; strings.Count(tt.help, entry+" ")+strings.Count(tt.help, entry+"\n") != 1 {
				t.Errorf("the help does not list %s of %s once", syntax, tt.command)
			}
		}
	}
	for page, want := range map[string]string{"node": "run eucad node --help", "x": "[server|hooks|research]"} {
		err := Run(t.Context(), []string{"eucad", "help", page}, io.Discard, Program{})
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("eucad help %s: %v, want %q", page, err, want)
		}
	}

	app.Commands = append(app.Commands, &cli.Command{Name: "new"})
	if groups := CommandGroups(app); groups[len(groups)-1].Title != ungrouped {
		t.Error("a command without a task is not noticed")
	}
}

func TestHelpHasExamples(t *testing.T) {
	for _, e := range examples[1:] { // the first are only for the man page and the reference
		help := helpOf(t, e.command+" --help")
		for line := range strings.Lines(e.lines) {
			if !strings.Contains(help, line) {
				t.Errorf("%s --help lacks %q", e.command, line)
			}
		}
	}
}
