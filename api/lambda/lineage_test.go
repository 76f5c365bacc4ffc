package lambda

import (
	"strings"
	"testing"
)

func FuzzTrace(f *testing.F) {
	f.Add("Root=1-5759e988-bd862e3fe1be46a994272793;Parent=53995c3f42cd8ad8;Sampled=1;Lineage=0badcafe:3,a87bd80c:1")
	f.Add("Lineage=0badcafe:-1,0badcafe:999;Root=\n")
	f.Fuzz(func(t *testing.T, header string) {
		root, others, runs := parseTrace(header, "0badcafe")
		kept := root + strings.Join(others, "")
		if runs < 0 || len(others) > maxLineage || strings.Trim(kept, "0123456789abcdef-:") != "" {
			t.Errorf("parseTrace(%q) = %q, %q, %d", header, root, others, runs)
		}
	})
}
