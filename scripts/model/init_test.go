package model

import (
	"regexp"
	"strconv"
	"testing"
)

// Every command, role and helper process pays for the initialization of every package.
func TestPackagesAllocateLittleAtStart(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	trace := c.run("env", "GODEBUG=inittrace=1", c.binary, "--version")
	packages := regexp.MustCompile(`init (\S+) .* (\d+) bytes`).FindAllStringSubmatch(trace, -1)
	if len(packages) == 0 {
		t.Fatalf("no trace: %s", trace)
	}
	for _, p := range packages {
		if size, _ := strconv.Atoi(p[2]); size > 1<<20 {
			t.Errorf("%s allocates %d KiB at the start; defer that with sync.OnceValue", p[1], size>>10)
		}
	}
}
