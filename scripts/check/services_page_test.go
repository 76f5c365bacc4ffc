package check

import (
	"fmt"
	"os"
	"regexp"
	"strconv"
	"testing"
)

// TestServicesPage checks that the table of services has one row for each service, with its number of actions.
// go generate writes the numbers; the rest of a row is written by hand.
func TestServicesPage(t *testing.T) {
	t.Parallel()
	const file = "../../docs/reference/services.md"
	page, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	counts := map[string]string{} // by title
	for _, svc := range newAsker(t).cloud.FrontEnd().Services() {
		counts[svc.Title] = strconv.Itoa(len(supportedActions(svc)))
		if svc.Streaming == nil { // S3 has no model that lists all of AWS's actions
			counts[svc.Title] += fmt.Sprintf(" of %d", len(loadModel(t, svc.ID).Actions))
		}
	}
	row := regexp.MustCompile(`(?m)^(\| \[([^\]]+)\]\(actions\.md#[^)]+\)) \|[^|]*\|`)
	want := row.ReplaceAllStringFunc(string(page), func(start string) string {
		match := row.FindStringSubmatch(start)
		firstCell, title := match[1], match[2]
		count, ok := counts[title]
		if !ok {
			t.Errorf("docs/reference/services.md has a row for %s, which is repeated or not served", title)
		}
		delete(counts, title)
		return firstCell + " | " + count + " |"
	})
	for title := range counts {
		t.Errorf("docs/reference/services.md needs a row for %s", title)
	}
	if *update {
		if err := os.WriteFile(file, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if want != string(page) {
		t.Error("docs/reference/services.md has outdated numbers of actions: go generate ./scripts/check and commit")
	}
}
