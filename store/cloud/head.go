package cloud

import (
	"cmp"
	"slices"
)

// A Head is a host that relays for a zone's nodes and grants their leases.
type Head struct {
	Name    string
	Net     Net
	Version string `json:",omitempty"`

	FrontEnd bool `json:",omitempty"` // it runs inside the front end, and has that one's identity

	// Term and Growth are those of its Cluster, as far as it has confirmed them.
	Term   uint64 `json:",omitempty"`
	Growth uint64 `json:",omitempty"`
}

// RedundantHeads is the number of heads from which each needs another one's lease for its own guests.
// With fewer, the death of one head would pause the guests of the survivor.
const RedundantHeads = 3

// FindHead returns the head of that name.
func (c Cluster) FindHead(name string) (Head, bool) {
	for _, h := range c.Heads {
		if h.Name == name {
			return h, true
		}
	}
	return Head{}, false
}

// PutHead adds a head or replaces the one of its name. The first head becomes the gateway.
func (c *Cluster) PutHead(h Head) {
	_, known := c.FindHead(h.Name)
	c.Heads = append(c.without(h.Name), h)
	slices.SortFunc(c.Heads, func(a, b Head) int { return cmp.Compare(a.Name, b.Name) })
	if n := len(c.Heads); !known && (n%2 == 0 || n == RedundantHeads) { // each even head raises the quorum
		c.Growth++
	}
	c.setGateway(cmp.Or(c.Head, h.Name))
}

// RemoveHead removes a head. If it was the gateway, another head takes its place at once.
func (c *Cluster) RemoveHead(name string) {
	c.Heads = c.without(name)
	if c.Leaving = c.Leaving && len(c.Heads) > 1; c.Head != name {
		return
	}
	c.Head, c.Net, c.Version, c.Leaving = "", Net{}, "", false
	if len(c.Heads) > 0 {
		c.Term++
		c.setGateway(c.Heads[0].Name)
	}
}

// NameGateway ends a takeover: the head of that name is the gateway from now on.
func (c *Cluster) NameGateway(name string) {
	c.Volumes, c.Leaving = new(c.Pool()), false // the pool stays where it is
	c.setGateway(name)
}

func (c *Cluster) setGateway(name string) {
	h, _ := c.FindHead(name)
	c.Head, c.Net, c.Version = name, h.Net, h.Version
}

func (c Cluster) without(name string) []Head {
	return slices.DeleteFunc(slices.Clone(c.Heads), func(h Head) bool { return h.Name == name })
}
