package selfcheck

import (
	"strings"
	"testing"

	"eucad/store/cloud"
)

func TestBrokenPaths(t *testing.T) {
	const mtu = 1450
	touches := func(name string) func(a, b *node) bool {
		return func(a, b *node) bool { return a.Name == name || b.Name == name }
	}
	for _, tt := range []struct {
		name, nodes  string // a node's first letter is its zone
		broken       func(a, b *node) bool
		largest      int
		blamed, want string
	}{
		{"all work", "a1 a2 b1", touches(""), 0, "", ""},
		{"closed port", "a1 a2 a3 a4 a5", touches("a2"), 0, "a2", "a1, a3, a4, a5: the port 4789/udp"},
		{"small MTU", "a1 a2 a3", touches("a3"), 1350, "a3", "between these hosts, at least 1500"},
		{"either of two", "a1 a2", touches("a1"), 1350, "a1 a2", "only 1350 pass"},
		{"between zones", "a1 a2 b1 b2", func(a, b *node) bool { return a.Zone != b.Zone }, 0, "a1 a2 b1 b2", "the heads"},
	} {
		var r run
		for name := range strings.FieldsSeq(tt.nodes) {
			r.nodes = append(r.nodes, &node{Node: cloud.Node{Name: name, Zone: name[:1]}, mtu: mtu})
		}
		paths := map[*node][]path{}
		for _, n := range r.nodes {
			for _, peer := range r.peers(n) {
				p := path{n, peer, mtu}
				if tt.broken(n, peer) {
					p.largest = tt.largest
				}
				paths[n], paths[peer] = append(paths[n], p), append(paths[peer], p)
			}
		}
		var blamed []string
		for _, n := range r.nodes {
			if broken := blame(n, paths); len(broken) > 0 {
				blamed = append(blamed, n.Name)
				if got := describePaths(n, broken); !strings.Contains(got.Detail+got.Fix, tt.want) {
					t.Errorf("%s: %s has %+v, want %q", tt.name, n.Name, got, tt.want)
				}
			}
		}
		if got := strings.Join(blamed, " "); got != tt.blamed {
			t.Errorf("%s: blamed %q, want %q", tt.name, got, tt.blamed)
		}
	}
}
