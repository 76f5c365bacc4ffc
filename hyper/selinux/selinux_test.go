package selinux

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode"
)

func TestNewLevelAvoidsTakenOnes(t *testing.T) {
	t.Parallel()
	taken := map[Level]bool{}
	for range 5000 { // random pairs would collide about 24 times
		var a, b int
		level := NewLevel(taken)
		if _, err := fmt.Sscanf(string(level), "s0:c%d,c%d", &a, &b); err != nil || a >= b || b > 1023 || taken[level] {
			t.Fatalf("got %s, taken: %t", level, taken[level])
		}
		taken[level] = true
	}
}

func TestModuleFollowsStateDirectory(t *testing.T) {
	t.Parallel()
	target, link := filepath.Join(resolve(t.TempDir()), `a "b".(c)`), filepath.Join(t.TempDir(), "link")
	if err := os.Mkdir(target, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(target, link); err != nil {
		t.Fatal(err)
	}
	text, version := module(link + "/new/")
	pattern := regexp.MustCompile(`\(filecon "([^" ]+)" dir`).FindStringSubmatch(text)[1]
	if want := target + "/new/node/machines"; !regexp.MustCompile("^" + pattern + "$").MatchString(want) {
		t.Errorf("%s does not match %s", pattern, want)
	}
	_, same := module(target + "/new")
	if _, other := module(target); version != same || version == other {
		t.Errorf("the version is %s, without the link %s, and for another directory %s", version, same, other)
	}
}

func TestApply(t *testing.T) {
	t.Parallel()
	if os.Geteuid() != 0 || Inspect("/").Enabled {
		t.Skip("only root can set arbitrary labels, and only without SELinux")
	}
	dir := t.TempDir()
	own, link := Label{dir, Machine, "s0:c1,c2"}, Label{dir + "/link", Image, "s0:c3,c4"}
	if err := os.Symlink(dir, link.Path); err != nil {
		t.Fatal(err)
	}
	for _, want := range []int{2, 0} {
		if got, err := Apply(own, link, Label{dir + "/missing", Image, Everyone}); got != want || err != nil {
			t.Errorf("Apply = %d, %v; want %d", got, err, want)
		}
	}
	own.Level = "s0:c1,c3"
	if err := own.Check(); !strings.Contains(fmt.Sprint(err), "has eucad_machine_t:s0:c1,c2 instead of") {
		t.Errorf("Check of another level: %v", err)
	}
}

func record(seconds int, source, name string, permissive int) string {
	return fmt.Sprintf("type=AVC msg=audit(%d.123:45): avc:  denied  { read write } for  pid=9 comm=\"x\" name=%s "+
		"scontext=system_u:system_r:%s:s0:c1,c2 tcontext=system_u:object_r:var_lib_t:s0 tclass=file permissive=%d\n",
		seconds, name, source, permissive)
}

func TestParseDenials(t *testing.T) {
	t.Parallel()
	_, journal, _ := strings.Cut(record(0, "virtqemud_t", "611B", 0), "): ")
	log := record(99, "virtd_t", `"old"`, 0) + record(100, "svirt_t", `"first"`, 0) + record(101, "httpd_t", `"a"`, 0) +
		record(102, "svirt_t", `"again"`, 0) + record(103, "virtlogd_t", `"console.log"`, 1) + "AVC " + journal + "type=AV"
	log = record(100, "semanage_t", `"eucad"`, 0) + log
	want := []string{
		"virtqemud_t { read write } on var_lib_t file",
		"virtlogd_t { read write } on var_lib_t file console.log (not enforced)",
		"svirt_t { read write } on var_lib_t file again",
	}
	if got := parseDenials(log, time.Unix(100, 0)); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// Guests choose the names in their denials, and doctor prints them.
func FuzzParseDenials(f *testing.F) {
	f.Add(record(1, "svirt_t", "\"\x1b[2J\"", 0))
	f.Fuzz(func(t *testing.T, log string) {
		for _, denial := range parseDenials(log, time.Unix(0, 0)) {
			if strings.ContainsFunc(denial, unicode.IsControl) {
				t.Errorf("%q has a control character", denial)
			}
		}
	})
}
