package main

import (
	"os"
	"path"
	"regexp"
	"strings"
	"testing"

	"eucad/scripts/manual/doctest"
)

const indexPage = "docs/README.md"

func read(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(root + name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// manual returns the text of each page below docs.
func manual(t *testing.T) map[string]string {
	t.Helper()
	all := map[string]string{}
	for name := range pages(t) {
		if strings.HasPrefix(name, "docs/") {
			all[name] = read(t, name)
		}
	}
	return all
}

func TestIndexListsEveryPage(t *testing.T) {
	t.Parallel()
	listed := map[string]bool{indexPage: true}
	for _, m := range link.FindAllStringSubmatch(read(t, indexPage), -1) {
		listed[path.Join("docs", m[1])] = true
	}
	for name := range manual(t) {
		if !listed[name] {
			t.Errorf("%s does not list %s", indexPage, name)
		}
	}
}

func TestOneTitlePerPage(t *testing.T) {
	t.Parallel()
	for name, text := range manual(t) {
		if n := strings.Count("\n"+doctest.Parse(text).Prose, "\n# "); n != 1 {
			t.Errorf("%s has %d titles", name, n)
		}
	}
}

func TestOnlyChangelogNamesReleases(t *testing.T) {
	t.Parallel()
	var minors []string
	for _, m := range regexp.MustCompile(`(?m)^## (\d+\.\d+)`).FindAllStringSubmatch(read(t, "CHANGELOG.md"), -1) {
		minors = append(minors, regexp.QuoteMeta(m[1]))
	}
	// A bare 0.7 is more often a ratio than a release, and 10.0.7.0 is an address.
	release := regexp.MustCompile(strings.ReplaceAll(
		`(?i)([^\d.]MINOR\.0|(eucad|version|release|upgrade from)s?\s+MINOR(\.\d+)?)\.?[^\d.]`,
		"MINOR", "("+strings.Join(minors, "|")+")"))
	all := manual(t)
	all["README.md"] = read(t, "README.md")
	for name, text := range all {
		if found := release.FindAllString(text, -1); len(found) > 0 {
			t.Errorf("%s names the releases %q; they belong in CHANGELOG.md alone", name, found)
		}
	}
}

// The manual requires an AWS CLI that reads its endpoints from the environment or the profile.
func TestNoEndpointWrappers(t *testing.T) {
	t.Parallel()
	wrapper := regexp.MustCompile(`(\(\) *\{|alias |function )[^}]*--endpoint-url|--endpoint-url[ =]"?\$\{?AWS_ENDPOINT`)
	for name, page := range pages(t) {
		for _, b := range page.Blocks {
			if wrapper.MatchString(b.Code) {
				t.Errorf("%s:%d: call plain aws, without --endpoint-url", name, b.Line)
			}
		}
	}
}
