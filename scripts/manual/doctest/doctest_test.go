package doctest

import (
	"slices"
	"strings"
	"testing"
)

func TestParse(t *testing.T) {
	t.Parallel()
	text := strings.ReplaceAll(`# Title
1. Step:
   ~~~sh
   # no heading
     indented
   ~~~
## Skipped
<!-- not run here: it reboots -->
### Below
~~~sh
reboot
~~~
## Next
~~~text output
output
~~~
<!-- not run on the trial cloud: it needs systemd -->
~~~sh
~~~
## Last
~~~sh real
~~~
`, "~", "`")
	page := Parse(text)
	want := []Block{
		{Language: "sh", Code: "# no heading\n  indented\n", Line: 4, Section: "Title"},
		{Language: "sh", Code: "reboot\n", Line: 11, Section: "Below", NotOn: Simulator | Trial},
		{Language: "text", Code: "output\n", Line: 15, Section: "Next", Sample: true},
		{Language: "sh", Line: 19, Section: "Next", NotOn: Trial},
		{Language: "sh", Line: 22, Section: "Last", NotOn: Simulator},
	}
	if !slices.Equal(page.Blocks, want) {
		t.Errorf("blocks = %+v, want %+v", page.Blocks, want)
	}
	if want := []string{"Title", "Skipped", "Below", "Next", "Last"}; !slices.Equal(page.Headings, want) {
		t.Errorf("headings = %q, want %q", page.Headings, want)
	}
	if strings.Count(page.Prose, "\n") != strings.Count(text, "\n") || strings.Contains(page.Prose, "output") {
		t.Errorf("the prose must keep every line and no code:\n%s", page.Prose)
	}
}
