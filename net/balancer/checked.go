package balancer

import "iter"

// Checked yields the targets whose health the node checks, with their groups.
func (n *Node) Checked() iter.Seq2[*TargetGroup, Target] {
	return func(yield func(*TargetGroup, Target) bool) {
		for i := range n.Groups {
			g := &n.Groups[i]
			for _, t := range g.Members() {
				usable := n.Kind == Classic || g.Reaches(n.Zone, t)
				if g.Check.Interval > 0 && !t.Draining && usable && !yield(g, t) {
					return
				}
			}
		}
	}
}

// Set adds a result, if it is Healthy or Unhealthy.
func (h Health) Set(group, target string, result TargetHealth) {
	if result.State != Healthy && result.State != Unhealthy {
		return
	}
	if h[group] == nil {
		h[group] = map[string]TargetHealth{}
	}
	h[group][target] = result
}
