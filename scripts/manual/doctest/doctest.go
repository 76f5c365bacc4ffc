// Package doctest reads the manual's Markdown pages, so that tests can check and run their commands.
//
// A page's sh blocks run on the simulator (scripts/manual) and on a real trial cloud (scripts/e2e). The second run also
// checks and writes the sample output. docs/develop/documentation.md describes the markup.
package doctest

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// A Page is a parsed Markdown file.
type Page struct {
	Headings []string
	Blocks   []Block
	Prose    string // the page with its code blocks blanked, so that line numbers still apply
}

// A Block is a fenced code block.
type Block struct {
	Language string
	Code     string // without the fence's indentation
	Line     int    // of the first line of Code
	Section  string // the nearest heading above it

	// Sample marks a "text output" block, which shows the output of the nearest sh block above it.
	Sample bool

	// NotOn has the clouds on which an sh block does not run. The fence "sh real" excludes the simulator. A comment
	// such as "<!-- not run here: REASON -->" applies to the rest of its section and to the subsections.
	NotOn Cloud
}

// A Cloud is a set of the places where a page's commands can run.
type Cloud uint8

// The clouds of the tests.
const (
	Simulator Cloud = 1 << iota
	Trial           // that of scripts/up
)

var exclusions = map[string]Cloud{"here": Simulator | Trial, "on the simulator": Simulator, "on the trial cloud": Trial}

var (
	heading = regexp.MustCompile(`^(#{1,6}) (.*)\n`)
	fence   = regexp.MustCompile("^( *)```(\\S*) ?(.*)\n")
	notRun  = regexp.MustCompile(`^<!-- not run (here|on the simulator|on the trial cloud): .+ -->\n`)
)

// Runnable returns the sh blocks that run on a cloud.
func (p Page) Runnable(on Cloud) (blocks []Block) {
	for _, b := range p.Blocks {
		if b.Language == "sh" && b.NotOn&on == 0 {
			blocks = append(blocks, b)
		}
	}
	return blocks
}

// Read parses the page in a file.
func Read(t testing.TB, file string) Page {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return Parse(string(text))
}

// Parse parses a page.
func Parse(text string) Page {
	var (
		page            Page
		prose           strings.Builder
		open            *Block
		indent, section string
		level, number   int
		excluded        [7]Cloud // by the level of the enclosing heading
	)
	for line := range strings.Lines(text) {
		number++
		if m := fence.FindStringSubmatch(line); m != nil && open == nil {
			indent, open = m[1], &Block{Language: m[2], Line: number + 1, Section: section, Sample: m[3] == "output"}
			for _, clouds := range excluded {
				open.NotOn |= clouds
			}
			if m[3] == "real" {
				open.NotOn |= Simulator
			}
			line = "\n"
		} else if m != nil {
			page.Blocks, open = append(page.Blocks, *open), nil
			line = "\n"
		} else if open != nil {
			open.Code += strings.TrimPrefix(line, indent)
			line = "\n"
		} else if m := heading.FindStringSubmatch(line); m != nil {
			level, section = len(m[1]), m[2]
			page.Headings = append(page.Headings, section)
			clear(excluded[level:])
		} else if m := notRun.FindStringSubmatch(line); m != nil {
			excluded[level] |= exclusions[m[1]]
		}
		prose.WriteString(line)
	}
	page.Prose = prose.String()
	return page
}

// Script joins the shell blocks of a section of a page, or of the whole page if section is "".
func Script(t testing.TB, file, section string) string {
	t.Helper()
	var script strings.Builder
	for _, b := range Read(t, file).Blocks {
		if b.Language == "sh" && (section == "" || b.Section == section) {
			script.WriteString(b.Code)
		}
	}
	if script.Len() == 0 {
		t.Fatalf("%s has no shell commands in section %q", file, section)
	}
	return script.String()
}
