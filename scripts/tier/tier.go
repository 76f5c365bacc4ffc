// Package tier assigns tests to the tiers of scripts/test.
//
// A test is in the default tier unless it calls Require, or scripts/test.d/tiers.sh gives its whole package to another
// tier. scripts/test finds those calls in the source, and names the running tier in EUCAD_TIER. EUCAD_SLOW enables the
// tests of all tiers, in their largest size.
package tier

import (
	"fmt"
	"os"
	"slices"
	"testing"
	"time"
)

// A Tier is a group of tests that run together. scripts/test --list describes them.
type Tier string

// The tiers that a test can require. scripts/test relies on each value being its name in lower case.
const (
	Recovery Tier = "recovery"
	Postgres Tier = "postgres"
	Guests   Tier = "guests"
	Smoke    Tier = "smoke" // the tests of Guests that CI runs
	Xen      Tier = "xen"
	Stock    Tier = "stock"
	HA       Tier = "ha"
	Ceph     Tier = "ceph"
	Clients  Tier = "clients"
	Install  Tier = "install"
	Guides   Tier = "guides"
	Site     Tier = "site"
	Slurm    Tier = "slurm"
	Long     Tier = "long"

	Workloads Tier = "workloads"
	Functions Tier = "functions"
	Databases Tier = "databases"
)

func current() Tier { return Tier(os.Getenv("EUCAD_TIER")) }

// Require skips the test unless one of the tiers is running. Call it in the body of the Test function itself.
func Require(t testing.TB, tiers ...Tier) {
	t.Helper()
	running := current()
	if running == "soak" { // the same tests in full size
		running = Guests
	}
	if !Exhaustive() && !slices.Contains(tiers, running) {
		t.Skipf("in another tier: run scripts/test %s, or set EUCAD_TIER=%[1]s", tiers[0])
	}
}

// NeedsPostgres skips the test in the default tier, which installs no PostgreSQL. The race and slowrace tiers repeat
// every package with a server installed.
func NeedsPostgres(t testing.TB) {
	t.Helper()
	if current() == "default" && !Exhaustive() && os.Getenv("EUCAD_TEST_ENGINE") == "" {
		t.Skip("in another tier: it needs PostgreSQL")
	}
}

// Full reports whether tests use their full size, as they do in the long tiers.
func Full() bool {
	short := []Tier{"", "default", "lint", "tools", "race", "browser", Recovery, Postgres, Guests, Smoke}
	return Exhaustive() || !slices.Contains(short, current())
}

// Exhaustive reports whether tests may take hours.
func Exhaustive() bool { return os.Getenv("EUCAD_SLOW") != "" }

// Sampling returns for how long a test tries random cases, given that time in the short tiers.
func Sampling(short time.Duration) time.Duration {
	if Full() {
		return 6 * short
	}
	return short
}

// Size chooses the size of a test that could run for hours: short in the short tiers, long in the others, which
// must end within an hour, and exhaustive with EUCAD_SLOW.
func Size[T any](short, long, exhaustive T) T {
	switch {
	case Exhaustive():
		return exhaustive
	case Full():
		return long
	}
	return short
}

// Missing ends a test that lacks a tool. Under plain go test it skips. In a tier it fails, because a tier installs
// what its tests need, unless scripts/test cannot install packages here and sets EUCAD_PARTIAL.
func Missing(t testing.TB, format string, args ...any) {
	t.Helper()
	reason := fmt.Sprintf(format, args...)
	if current() != "" && os.Getenv("EUCAD_PARTIAL") == "" {
		t.Fatalf("the %s tier lacks a tool: %s", current(), reason)
	}
	t.Skip(reason)
}
