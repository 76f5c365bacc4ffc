package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v3"

	"eucad/roles/command"
)

var (
	codeSpan = regexp.MustCompile("`([^`]+)`")
	comment  = regexp.MustCompile(`(?m)(^|\s)#.*`)
	array    = regexp.MustCompile(`"\$\{\w+\[@\]\}"`) // of options, which only running the command can check
	quoted   = regexp.MustCompile(`"[^"]*"|'[^']*'`)

	// invocation matches eucad where a shell, or a program that starts one, would take it for a command.
	invocation = regexp.MustCompile(
		`(?m)(?:^|[;&|("']|^ *- |sudo |lab (?:run|ssh) \w+ ) *(?:build/)?eucad ((?:[^;&|)<>"'\n]|"[^"\n]*"|'[^'\n]*')*)`)
)

// commandLines returns the arguments of each eucad command in a piece of code.
func commandLines(code string) [][]string {
	code = strings.ReplaceAll(comment.ReplaceAllString(code, ""), "\\\n", " ")
	code = array.ReplaceAllString(code, "")
	var lines [][]string
	for _, m := range invocation.FindAllStringSubmatch(code, -1) {
		lines = append(lines, strings.Fields(quoted.ReplaceAllString(m[1], "VALUE")))
	}
	return lines
}

// validate checks that args name an existing command and its options. Arguments and values may be
// missing, because prose often omits them.
func validate(app *cli.Command, args []string) error {
	c := &cli.Command{Name: app.Name, Flags: append(slices.Clip(app.Flags), cli.VersionFlag), Commands: app.Commands}
	for i := 0; i < len(args); i++ {
		arg := args[i]
		if arg == "--" && c.ArgsUsage != "" { // the rest is another program's
			return nil
		}
		if name, _, hasValue := strings.Cut(strings.TrimLeft(arg, "-"), "="); arg[0] == '-' && name != "" {
			f := findFlag(append(slices.Clip(c.Flags), cli.HelpFlag), name)
			if f == nil {
				return fmt.Errorf("%s has no option %s", c.Name, arg)
			}
			if f.(cli.DocGenerationFlag).TakesValue() && !hasValue {
				i++
			}
		} else if sub := c.Command(arg); sub != nil {
			c = sub
		} else if arg == "…" || arg == "..." {
			return nil
		} else if c.ArgsUsage == "" {
			return fmt.Errorf("%s has no subcommand or argument %q", c.Name, arg)
		}
	}
	return nil
}

func TestCommandLines(t *testing.T) {
	t.Parallel()
	app, count := command.App(), 0
	for name, page := range pages(t) {
		if name == "CHANGELOG.md" { // it describes earlier versions
			continue
		}
		var code []string
		for _, m := range codeSpan.FindAllStringSubmatch(page.Prose, -1) {
			code = append(code, strings.ReplaceAll(m[1], "\n", " "))
		}
		for _, b := range page.Blocks {
			if b.Language != "text" {
				code = append(code, b.Code)
			}
		}
		for _, args := range commandLines(strings.Join(code, "\n")) {
			count++
			if err := validate(app, args); err != nil {
				t.Errorf("%s: eucad %s: %v", name, strings.Join(args, " "), err)
			}
		}
	}
	if count < 100 {
		t.Errorf("found only %d command lines in the manual", count)
	}
}

func TestHelpExamples(t *testing.T) {
	t.Parallel()
	app, count := command.App(), 0
	indented := regexp.MustCompile(`(?m)^ .*\n?`)
	var check func(description string, below []*cli.Command)
	check = func(description string, below []*cli.Command) {
		for _, args := range commandLines(strings.Join(indented.FindAllString(description, -1), "")) {
			count++
			if err := validate(app, args); err != nil {
				t.Errorf("eucad %s: %v", strings.Join(args, " "), err)
			}
		}
		for _, c := range below {
			check(c.Description, c.Commands)
		}
	}
	if check(app.Description, app.Commands); count < 30 {
		t.Errorf("found only %d examples in the help", count)
	}
}

func TestValidate(t *testing.T) {
	t.Parallel()
	app := command.App()
	for code, want := range map[string]string{
		`eval "$(eucad credentials --env)"`:                "",
		`eucad install --set "a=b c=d" n1 # eucad is fine`: "",
		"eucad backup \\\n  --everything":                  "no option --everything",
		`true && eucad node evacuate n1`:                   `no subcommand or argument "evacuate"`,
		`lab ssh head 'eucad --role all --public-routing'`: "",
		`lab run front eucad top now`:                      `no subcommand or argument "now"`,
	} {
		lines := commandLines(code)
		if len(lines) != 1 {
			t.Errorf("%s: found the commands %q, want one", code, lines)
			continue
		}
		if err := validate(app, lines[0]); (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v, want %q", code, err, want)
		}
	}
}
