package check

import (
	"io/fs"
	"path"
	"regexp"
	"strings"
	"testing"
)

// TestNoCopies looks for the usual ways to write by hand what a package in store/base does.
func TestNoCopies(t *testing.T) {
	t.Parallel()
	const delay = `[\w.]*(?i:wait|delay|pause|backoff|retry)`
	copies := map[string]*regexp.Regexp{
		"store/base/arn":     regexp.MustCompile(`strings\.Split(N\(.*, ":", 6\)|\([\w.*]*(?i:arn), ":"\))`),
		"store/base/backoff": regexp.MustCompile(`min\((max\()?2\*` + delay + `,`),
	}
	sources(t, func(root fs.FS, name string) {
		if strings.HasSuffix(name, "_test.go") {
			return
		}
		src, err := fs.ReadFile(root, name)
		if err != nil {
			t.Fatal(err)
		}
		for pkg, pattern := range copies {
			if found := pattern.Find(src); found != nil && path.Dir(name) != pkg {
				t.Errorf("%s: use %s instead of %s", name, pkg, found)
			}
		}
	})
}
