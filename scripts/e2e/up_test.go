package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"eucad/scripts/tier"
)

// inDir runs a script that must succeed, with dir as $0, and returns its output.
func inDir(t testing.TB, dir, script string, args ...string) string {
	t.Helper()
	m := machine{t: t, command: exec.CommandContext}
	out, err := m.within(30*time.Minute, "bash", append([]string{"-eo", "pipefail", "-c", script, dir}, args...)...)
	if err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return out
}

// needsRootAnd ends a test that lacks root or one of the tools.
func needsRootAnd(t testing.TB, tools ...string) {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("creating namespaces needs root")
	}
	for _, tool := range tools {
		if _, err := exec.LookPath(tool); err != nil {
			tier.Missing(t, "%s is not installed", tool)
		}
	}
}

// upPackages lists what scripts/up installs in testdata/fresh-debian, where it builds no packs.
const upPackages = "EUCAD_PACKS= scripts/up --packages"

// freshDebian returns a directory for testdata/fresh-debian, with a copy of this checkout in "current".
func freshDebian(t testing.TB) string { return freshSystem(t, "bookworm", upPackages) }

// freshSystem is freshDebian for any release. Its mirror has the packages that a command prints there.
func freshSystem(t testing.TB, suite, listPackages string) string {
	needsRootAnd(t, "mmdebstrap")
	dir := t.TempDir()
	inDir(t, dir, `mkdir $0/current
		git -C ../.. ls-files -zco --exclude-standard | tar -C ../.. -c --null -T - | tar -C $0/current -x
		testdata/fresh-debian prepare $0 $1 "$2; scripts/image/tiny --contents"`, suite, listPackages)
	return dir
}

// timeUp returns the seconds from the start of a checkout's scripts/up until it has logged in to an instance.
func timeUp(t testing.TB, dir, checkout string) float64 {
	out := inDir(t, dir, `testdata/fresh-debian up $0 $0/$1 | grep -v "go: downloading"`, checkout)
	t.Log(out)
	for _, want := range []string{"installing libvirt", "building a test guest", "is running. Log in to it"} {
		if !strings.Contains(out, want) {
			t.Fatalf("the output lacks %q", want)
		}
	}
	seconds, err := strconv.ParseFloat(inDir(t, dir, `cat $0/seconds`), 64)
	if err != nil {
		t.Fatal(err)
	}
	return seconds
}

// scripts/up installs all that it needs.
func TestUpOnFreshDebian(t *testing.T) {
	tier.Require(t, tier.Install)
	dir := freshDebian(t)
	t.Setenv("SHARED_GOCACHE", inDir(t, dir, "go env GOCACHE"))
	timeUp(t, dir, "current")
}

// BenchmarkColdUp compares scripts/up with that of release 0.11.0, with empty Go caches and local mirrors. Compiling
// eucad takes most of the time.
func BenchmarkColdUp(b *testing.B) {
	if !tier.Exhaustive() {
		b.Skip("it compiles everything: run scripts/bench ColdUp")
	}
	dir := freshDebian(b)
	inDir(b, dir, `mkdir $0/release; git -C ../.. archive 9ad16c91 | tar -C $0/release -x`)
	var seconds, release float64
	for b.Loop() {
		release += timeUp(b, dir, "release")
		seconds += timeUp(b, dir, "current")
	}
	b.ReportMetric(seconds/release, "x-0.11.0")
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(seconds/float64(b.N), "s")
}

// The build that scripts/up runs in the background reports its failure, and never outlives the script.
func TestBackgroundBuild(t *testing.T) {
	tier.Require(t, tier.Guests)
	t.Parallel()
	const slow = `sleep 600 & touch started; wait`
	for _, tt := range []struct{ name, compiler, then, want string }{
		{"success", `touch started`, `finish_build`, "status 0"},
		{"build fails", `touch started; echo bad syntax >&2; exit 2`, `finish_build`,
			"bad syntax\nerror: cannot build eucad\nstatus 1"},
		{"script fails", slow, `die no packages`, "no packages\nstatus 1"},
		{"interrupt", slow, `kill -INT $$; finish_build`, "status 130"},
		{"terminate", slow, `kill $$; finish_build`, "status 143"},
		{"hang up", slow, `kill -HUP $$; finish_build`, "status 129"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			dir := t.TempDir()
			// Every process of the build inherits the lock.
			fake := "#!/bin/sh\n[ $1 = build ] || exec echo go9\nexec 9>lock; flock 9\n" + tt.compiler
			out := inDir(t, dir, `mkdir $0/scripts; cp ../lib.sh $0/scripts; cd $0; echo "$1" >go; chmod +x go
				PATH=$0:$PATH env --default-signal bash -euc '. scripts/lib.sh; start_build
					until [ -e started ]; do sleep 0.01; done; '"$2" || status=$?
				flock -w 60 lock echo status ${status-0}`, fake, tt.then)
			if !strings.HasSuffix(out, tt.want) {
				t.Errorf("got %q, want it to end in %q", out, tt.want)
			}
			if left, _ := filepath.Glob(dir + "/build/*"); len(left) > 0 {
				t.Errorf("left behind: %s", left)
			}
		})
	}
}
