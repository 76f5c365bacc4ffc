package frontend

import (
	"slices"
	"testing"

	"eucad/api/catalog"
)

func TestEveryServiceHasEndpoints(t *testing.T) {
	t.Parallel()
	var served []string
	for _, s := range newSite(t).f.Services() {
		served = append(served, s.Name)
	}
	served = append(served, catalog.AgentNames...)
	if slices.Sort(served); !slices.Equal(slices.Compact(served), catalog.Names()) {
		t.Errorf("the front end serves %v, but the catalog has %v", served, catalog.Names())
	}
}
