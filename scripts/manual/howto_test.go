package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"eucad/scripts/manual/doctest"
	"eucad/scripts/tier"
)

// A howTo says how to run a page's commands on the simulator.
type howTo struct {
	page   string
	before string // shell commands that create what the page assumes; see testdata/prelude.sh
	after  string // shell commands that show the result
	want   string // a regular expression for the output
}

var howTos = slices.Concat(startHowTos, useHowTos, installHowTos, operateHowTos, researchHowTos)

// examples replaces the manual's example values with those of the test's cloud.
var examples = strings.NewReplacer(
	"ami-0123456789abcdef0", "ami-0123456789abcdef0", // not an instance ID
	"i-0123456789abcdef0", "$instance",
	"node1", "$node",
	"/mnt/backups/eucad-20261218T053000Z.backup", "$(newest_backup $PWD/mnt/backups)",
	"/var/lib/eucad/backups/eucad-20261218T053000Z.backup", "$(newest_backup $PWD/var/lib/eucad/backups)",
	"docs/examples/", "$EXAMPLES/",
	"/etc/eucad/", "$PWD/etc/eucad/",
	"/mnt/", "$PWD/mnt/",
	"/srv/", "$PWD/srv/",
	"/tmp/", "$PWD/",
	"/var/lib/", "$PWD/var/lib/",
)

func TestEveryBlockRunsOrSaysWhyNot(t *testing.T) {
	t.Parallel()
	for name, page := range pages(t) {
		listed := slices.ContainsFunc(howTos, func(h howTo) bool { return h.page == name })
		if blocks := page.Runnable(doctest.Simulator); len(blocks) > 0 && !listed {
			t.Errorf("%s:%d: add the page to howTos, or put <!-- not run here: REASON --> above the block",
				name, blocks[0].Line)
		} else if len(blocks) == 0 && listed {
			t.Errorf("%s has no commands to run: remove it from howTos", name)
		}
	}
}

// TestHowTos runs each page's commands in order, in one shell, against the real binary.
func TestHowTos(t *testing.T) {
	t.Parallel()
	prelude := preludeOfHowTos(t)
	eucad, aws := binary(t), doctest.StartAWS(t)
	for _, h := range howTos {
		t.Run(filepath.Base(h.page), func(t *testing.T) {
			t.Parallel()
			script := fmt.Sprintf("PATH=%q:$PATH\n%s%s\n{ :; %s\n} >&2\n", aws, doctest.AWSFunction, prelude, h.before)
			for _, b := range doctest.Read(t, root+h.page).Runnable(doctest.Simulator) {
				script += fmt.Sprintf("block=%d\n%s", b.Line, examples.Replace(b.Code))
				if strings.HasSuffix(b.Code, "&\n") {
					script += "await_start\n"
				}
			}
			out := run(t, eucad, script+h.after)
			if !regexp.MustCompile("(?s)" + h.want).MatchString(out) {
				t.Errorf("the output does not match %q:\n%s", h.want, out)
			}
		})
	}
}

// preludeOfHowTos returns the start of each script, and skips the test if this machine cannot run one.
func preludeOfHowTos(t *testing.T) []byte {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("a network namespace needs root")
	}
	for _, tool := range []string{"curl", "ip", "unshare"} {
		if _, err := exec.LookPath(tool); err != nil {
			tier.Missing(t, "%s is not installed", tool)
		}
	}
	prelude, err := os.ReadFile("testdata/prelude.sh")
	if err != nil {
		t.Fatal(err)
	}
	return prelude
}

// binary returns the eucad that scripts/test has built, or builds one.
func binary(t *testing.T) string {
	t.Helper()
	if path := os.Getenv("EUCAD_BINARY"); path != "" {
		return path
	}
	path := filepath.Join(t.TempDir(), "eucad")
	if out, err := exec.Command("go", "build", "-o", path, root).CombinedOutput(); err != nil {
		t.Fatalf("go build: %v\n%s", err, out)
	}
	return path
}

// run runs a script in its own network and process namespaces, and returns its standard output.
func run(t *testing.T, eucad, script string) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "howto") // t.TempDir is too long for a socket's path
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	log, err := os.Create(filepath.Join(dir, "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	exampleDir, err := filepath.Abs(root + "docs/examples")
	if err != nil {
		t.Fatal(err)
	}

	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "unshare", "--net", "--pid", "--fork", "--kill-child", "--mount-proc",
		"bash", "-c", script)
	cmd.Dir, cmd.Stderr = dir, log
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + dir, "EUCAD=" + eucad, "LOG=" + log.Name(),
		"EXAMPLES=" + exampleDir, "AWS_PAGER=", "AWS_EC2_METADATA_DISABLED=true"}
	out, err := cmd.Output()
	if err != nil {
		stderr, _ := os.ReadFile(log.Name())
		t.Fatalf("%v\n%s\n%s", err, out, stderr)
	}
	return string(out)
}
