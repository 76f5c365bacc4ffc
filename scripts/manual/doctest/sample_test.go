package doctest

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestMatches(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		sample, output string
		want           bool
	}{
		{"i-0123456789abcdef0\trunning", "i-aaaaaaaaaaaaaaaaa  running", true},
		{"i-0123456789abcdef0 running", "i-0123456789abcdef0 stopped", false},
		{"198.18.0.4 us-east-1a", "198.18.10.44 us-east-1c", true},
		{"2027-01-04T04:25:24.123+00:00", "2028-12-14T14:05:00+00:00", true},
		{"took 1m3s for 1.5 GiB", "took 250 ms for 12 MiB", true},
		{"2e1b47a8-0a0a-4b4b-8c8c-0123456789ab", "aaaaaaaa-1111-2222-3333-444444444444", true},
		{"200", "502", false},
		{"t2.nano", "t2.micro", false},
		{"(UnauthorizedOperation)", "(InvalidParameterValue)", false},
		{"first\n...\nlast: ... end", "first\nsecond\nthird\nlast: the very end", true},
		{"first", "first\nsecond", false},
	} {
		if got := Matches(tt.sample+"\n", tt.output+"\n"); got != tt.want {
			t.Errorf("Matches(%q, %q) = %t, want %t", tt.sample, tt.output, got, tt.want)
		}
	}
}

func TestUpdateSamples(t *testing.T) {
	const page = `# Title
1. Step:
   ~~~sh
   name=world; printf 'progress\rhello\n\n  %s\n' "$name"
   ~~~
   ~~~text output
FIRST   ~~~
~~~sh
echo "$name" PLACE 10.0.0.1
~~~
~~~text output
world here 192.0.2.1
~~~
`
	with := func(sample string) string { return strings.NewReplacer("~", "`", "FIRST", sample).Replace(page) }
	r := Recording{File: filepath.Join(t.TempDir(), "page.md"), Dir: t.TempDir(),
		Commands: strings.NewReplacer("PLACE", "there"), Output: strings.NewReplacer("there", "here")}
	if err := os.WriteFile(r.File, []byte(with("   old\n")), 0o644); err != nil {
		t.Fatal(err)
	}
	r.Blocks = Read(t, r.File).Runnable(Trial)
	*update = true
	defer func() { *update = false }()
	r.Check(t, exec.Command("bash", "-c", r.Script()).Run())
	got, err := os.ReadFile(r.File)
	if want := with("   hello\n\n     world\n"); err != nil || string(got) != want {
		t.Errorf("the page is\n%s\nwant\n%s\nerror: %v", got, want, err)
	}
}
