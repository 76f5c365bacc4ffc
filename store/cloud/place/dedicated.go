package place

import "eucad/store/cloud"

// CanDedicate reports whether the node could become a Dedicated Host for an instance with this need, once its Spot
// instances have left.
func (c *Candidate) CanDedicate(need Need) bool {
	u := &c.Use
	need.preempts, need.Paravirtual = true, c.Node.Kind == cloud.XenPV
	return u.CPUs == u.Spot.CPUs+u.Leaving.CPUs && u.Reserved == cloud.Capacity{} && !c.Node.IsWorkstation() &&
		need.judge(c) == fits
}

// CanHost reports whether a node is able to serve as a Dedicated Host, whatever runs on it.
func CanHost(n cloud.Node) bool {
	n.Dedication = cloud.Dedication{}
	c := NewCandidate(&n, cloud.Use{}, 0)
	return c.CanDedicate(Need{})
}
