package doctest

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

var update = flag.Bool("update-samples", false, "replace the manual's sample output where it differs from the run's")

// A Recording holds the output of each block of one run of a page.
type Recording struct {
	File   string  // the page
	Blocks []Block // those to run
	Dir    string  // empty, and visible to the shell

	// Commands adapts the blocks to the test's machine, and Output hides that machine again.
	Commands, Output *strings.Replacer
}

// Script returns Bash code that runs the blocks in order, and stops at the first failure.
func (r Recording) Script() string {
	var script strings.Builder
	script.WriteString("set -Eeo pipefail\n")
	for _, b := range r.Blocks {
		fmt.Fprintf(&script, "{\n%s} >%q 2>&1\n", r.Commands.Replace(b.Code), r.path(b))
	}
	return script.String()
}

func (r Recording) path(b Block) string { return filepath.Join(r.Dir, strconv.Itoa(b.Line)) }

// Check logs each block that has run with its output, and compares that output with the page's samples. If the script
// failed, pass its error: the last block that started is then reported instead.
func (r Recording) Check(t testing.TB, failure error) {
	t.Helper()
	outputs, last := map[int]string{}, 0
	for _, b := range r.Blocks {
		if raw, err := os.ReadFile(r.path(b)); err == nil {
			last, outputs[b.Line] = b.Line, r.Output.Replace(visible(string(raw)))
			t.Logf("%s:%d\n%s---\n%s", r.File, b.Line, b.Code, outputs[b.Line])
		}
	}
	if failure != nil {
		t.Errorf("%s:%d: the block failed: %v", r.File, last, failure)
		delete(outputs, last)
	}
	text, err := os.ReadFile(r.File)
	if err != nil {
		t.Fatal(err)
	}
	stale := staleSamples(Parse(string(text)), outputs)
	if !*update {
		for _, s := range stale {
			t.Errorf("%s:%d: the sample differs from the output; -update-samples replaces it\n%s---\n%s",
				r.File, s.Line, s.Code, s.output)
		}
	} else if len(stale) > 0 {
		if err := os.WriteFile(r.File, []byte(replaceSamples(string(text), stale)), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

var colour = regexp.MustCompile(`\x1b\[[\d;]*m`)

// visible returns the text that a terminal would show: a carriage return overwrites its line.
func visible(output string) string {
	var b strings.Builder
	output = colour.ReplaceAllString(output, "")
	for line := range strings.Lines(strings.TrimRight(output, " \t\r\n")) {
		line = strings.TrimRight(line, " \t\r\n")
		b.WriteString(line[strings.LastIndexByte(line, '\r')+1:] + "\n")
	}
	return b.String()
}

type staleSample struct {
	Block
	output string
}

// staleSamples returns the samples that differ from outputs, which has the output of sh blocks by their lines.
func staleSamples(page Page, outputs map[int]string) (stale []staleSample) {
	var commands int
	for _, b := range page.Blocks {
		if b.Language == "sh" {
			commands = b.Line
		} else if output, ran := outputs[commands]; b.Sample && ran && !Matches(b.Code, output) {
			stale = append(stale, staleSample{b, output})
		}
	}
	return stale
}

func replaceSamples(text string, stale []staleSample) string {
	lines := slices.Collect(strings.Lines(text))
	for _, s := range slices.Backward(stale) {
		first := s.Line - 1
		indent, _, _ := strings.Cut(lines[first-1], "`")
		var indented []string
		for line := range strings.Lines(s.output) {
			indented = append(indented, strings.TrimRight(indent+line, " \n")+"\n")
		}
		lines = slices.Replace(lines, first, first+strings.Count(s.Code, "\n"), indented...)
	}
	return strings.Join(lines, "")
}
