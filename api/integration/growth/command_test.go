package growth

// The commands and their options come from the command line's own table. testdata/command has the values to try:
//
//	NAME|ID => $account | $other     for the arguments of every command with this usage
//	--account => $account            for an option of every command
//	pool map => --to a               for one command, which may also be followed by an option
//
// Beside a set's variables there are $node and $request. An exception for "not run: eucad COMMAND", or for one of its
// options, keeps the walk from starting it.

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
	"eucad/roles/command"
)

// A commandWalk runs commands with the values of one set.
type commandWalk struct {
	*site
	set        *set
	values     map[string][]string
	exceptions exceptions
}

func (s *site) newCommandWalk(of *set) *commandWalk {
	w := &commandWalk{s, &set{of.owner, maps.Clone(of.values)}, map[string][]string{}, readExceptions(s.t)}
	for _, l := range readLines(s.t, "command") {
		key, values, _ := strings.Cut(l, " => ")
		w.values[key] = strings.Split(values, " | ")
	}
	w.set.values["node"] = []any{"node-0"}
	w.set.values["request"] = []any{of.owner.Query("ec2:DescribeRegions").Field("requestId")}
	return w
}

// each calls do with each command that may run, and with the lines that give it its arguments.
func (w *commandWalk) each(path string, commands []*cli.Command, do func(string, *cli.Command, []string)) {
	for _, c := range commands {
		name := strings.TrimSpace(path + " " + c.Name)
		if w.exceptions.has("not run: eucad " + name + " ") {
			continue
		}
		if w.each(name, c.Commands, do); len(c.Flags) == 0 { // it only shows its help
			continue
		}
		var lines []string
		for _, arguments := range w.valuesFor(name, c.ArgsUsage) {
			lines = append(lines, name+" "+arguments)
		}
		if lines == nil {
			lines = []string{name}
		}
		if w.wanted.MatchString("eucad " + name) {
			do(name, c, lines)
		}
	}
}

func (w *commandWalk) valuesFor(own, shared string) []string {
	if values, ok := w.values[own]; ok {
		return values
	}
	return w.values[shared]
}

// errWrites ends a command that is to change nothing.
var errWrites = errors.New("the command writes")

// run returns the length of a command's output. Commands that work on a real host refuse to start.
func (w *commandWalk) run(line string, mayWrite bool) (int, error) {
	wrote, api := false, w.FrontEnd().Admin()
	ctx, cancel := context.WithTimeout(w.t.Context(), time.Minute)
	defer cancel()
	ctx = admin.InProcess(ctx, http.HandlerFunc(func(to http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet && !mayWrite {
			wrote = true
			to.WriteHeader(http.StatusMethodNotAllowed)
			return
		}
		api.ServeHTTP(to, r)
	}))
	var out strings.Builder
	args := append([]string{"eucad", "--dir", filepath.Dir(w.StoreFile())},
		strings.Fields(fmt.Sprint(w.expand(w.set, line)))...)
	err := command.Run(ctx, args, &out, command.Program{SimulatorOnly: true})
	if _, ok := errors.AsType[command.ExitStatus](err); ok { // eucad status has findings
		err = nil
	}
	if wrote {
		err = errWrites
	}
	return out.Len(), err
}

func (w *commandWalk) probe(line string, mayWrite bool) probe {
	return probe{"eucad " + line, func() answer {
		n, err := w.run(line, mayWrite)
		if err != nil {
			w.lastFailure = err.Error()
			return answer{n, "failed"}
		}
		return answer{bytes: n}
	}}
}

func (w *commandWalk) gap(format string, args ...any) {
	if gap := fmt.Sprintf(format, args...); !w.exceptions.has(gap) {
		w.t.Errorf("%s: add what it needs to testdata/command", gap)
	}
}

func asksFirst(c *cli.Command) bool {
	return slices.ContainsFunc(c.Flags, func(f cli.Flag) bool { return f.Names()[0] == "yes" })
}

// options returns each option of a command with each of its values, and the names of those that have none.
func (w *commandWalk) options(name string, c *cli.Command) (all, unknown []string) {
	for _, f := range c.Flags {
		option := "--" + f.Names()[0]
		values := w.valuesFor(name+" "+option, option)
		switch {
		case option == "--dir", option == "--json", w.exceptions.has("not run: eucad " + name + " " + option):
		case !f.(cli.DocGenerationFlag).TakesValue():
			all = append(all, option)
		case values == nil:
			unknown = append(unknown, option)
		default:
			for _, value := range values {
				all = append(all, option+" "+value)
			}
		}
	}
	return all, unknown
}

// withOptions returns a line with each option, alone and for each account.
func withOptions(line string, options []string) []string {
	lines := []string{line}
	for _, option := range options {
		lines = append(lines, line+" "+option)
		for _, account := range options {
			if strings.HasPrefix(account, "--account ") && !strings.HasPrefix(option, "--account ") {
				lines = append(lines, line+" "+account+" "+option)
			}
		}
	}
	return lines
}

// readCommands returns the commands, with each of their options, that succeed and send only GET requests.
func (s *site) readCommands() (all []probe) {
	w := s.newCommandWalk(s.sets[0])
	w.each("", command.App().Commands, func(name string, c *cli.Command, lines []string) {
		if asksFirst(c) {
			return
		}
		options, unknown := w.options(name, c)
		for _, line := range lines {
			_, err := w.run(line, false)
			switch {
			case err == nil && unknown != nil:
				w.gap("not run: eucad %s %s", name, unknown[0])
			case err != nil && err != errWrites:
				w.gap("refused eucad %s: %v", line, err)
			}
			for _, line := range withOptions(line, options) {
				if _, err := w.run(line, false); err == nil {
					all = append(all, w.probe(line, false))
				}
			}
		}
	})
	return all
}

// writeCommands runs the commands that change the cloud, without options.
func (s *site) writeCommands(of *set, write func(probe) answer) {
	w := s.newCommandWalk(of)
	w.each("", command.App().Commands, func(_ string, c *cli.Command, lines []string) {
		for _, line := range lines {
			if asksFirst(c) {
				line += " --yes"
			} else if _, err := w.run(line, false); err != errWrites {
				continue
			}
			if write(w.probe(line, true)).code != "" {
				w.gap("refused eucad %s: %s", line, w.lastFailure)
			}
		}
	})
}
