package balancer

import (
	"net/netip"
	"time"
)

// A TargetGroup is where listeners forward to.
type TargetGroup struct {
	ID       string // its ARN, if it has one
	Protocol Protocol
	Version  string   `json:",omitempty"` // "HTTP1", "HTTP2" or "GRPC"
	Targets  []Target `json:",omitempty"`

	// Functions replace Targets in a group of Lambda functions, and have no Addr. A host of an older release thus sees
	// an empty group. Without a Check, they always get requests.
	Functions  []Target `json:",omitempty"`
	MultiValue bool     `json:",omitempty"` // their events and responses have lists of headers

	// A group has either a Check, or the health that targets with the same IDs have in the group HealthFrom. A Classic
	// Load Balancer has one group with its check, and another for each listener.
	Check      HealthCheck `json:",omitzero"`
	HealthFrom string      `json:",omitempty"`

	CrossZone  bool          `json:",omitempty"`
	Algorithm  string        `json:",omitempty"` // "round_robin", "least_outstanding_requests" or "weighted_random"
	SlowStart  time.Duration `json:",omitempty"`
	Stickiness Stickiness    `json:",omitzero"`

	PreserveClient bool `json:",omitempty"` // targets of a Network Load Balancer see the client's address
	ProxyProtocol  int  `json:",omitempty"` // the version; 0 for none

	CloseDeregistered bool `json:",omitempty"` // close a target's connections when it leaves Targets
	CloseUnhealthy    bool `json:",omitempty"`
}

// IsLambda reports whether g has a function.
func (g *TargetGroup) IsLambda() bool { return len(g.Functions) > 0 }

// Members returns the Targets or the Functions.
func (g *TargetGroup) Members() []Target {
	if g.IsLambda() {
		return g.Functions
	}
	return g.Targets
}

// Stickiness keeps a client with one target.
type Stickiness struct {
	Type     string        // "lb_cookie", "app_cookie" or "source_ip"
	Cookie   string        `json:",omitempty"` // the application's
	Duration time.Duration `json:",omitempty"` // 0 for the browser's session
}

// A Target is a registered address that is in use or draining.
type Target struct {
	ID       string // unique in its group; a new registration gets a new one
	Addr     netip.AddrPort
	Zone     string `json:",omitempty"` // "" for all
	Draining bool   `json:",omitempty"` // it keeps its connections, but gets no new requests
}

// A Drain asks a node to report when it has no connection to a deregistered target, whose group it may no longer use.
// The answer stays true, because another deregistration of the target has another ID.
type Drain struct {
	ID            string
	Group, Target string         // their IDs
	Addr          netip.AddrPort `json:",omitzero"` // for a Network Load Balancer
}

// A HealthCheck is what each node runs against the targets that it may use.
type HealthCheck struct {
	Protocol Protocol
	Port     uint16 `json:",omitempty"` // 0 for the target's
	Path     string `json:",omitempty"`
	Codes    string `json:",omitempty"` // of HTTP or gRPC: "200,202" or "200-299"

	Interval, Timeout                    time.Duration
	HealthyThreshold, UnhealthyThreshold int
}

// A State is a target's health, in AWS's spelling.
type State string

const (
	Initial   State = "initial"
	Healthy   State = "healthy"
	Unhealthy State = "unhealthy"
)

// TargetHealth is the result of a node's checks of one target.
type TargetHealth struct {
	State       State
	Reason      string `json:",omitempty"` // AWS's: "Target.Timeout"
	Description string `json:",omitempty"` // AWS's: "Request timed out"
	Cause       string `json:",omitempty"` // for eucad explain: "connection refused"
}

// Health has results by the IDs of group and target. A missing target is Initial.
type Health map[string]map[string]TargetHealth

// Reaches reports whether a node in zone checks and uses t. That of a Classic Load Balancer also checks the others, for
// sticky sessions and as a fallback, but those results do not count towards their state or its place in DNS.
func (g *TargetGroup) Reaches(zone string, t Target) bool {
	return g.CrossZone || t.Zone == "" || t.Zone == zone
}

// Routable returns the targets of g that get the node's new requests. As on AWS, it uses the unhealthy ones if none is
// healthy. A Classic Load Balancer uses the healthy ones of other zones instead, for clients that are still here.
func (n *Node) Routable(g *TargetGroup, h Health) []Target {
	results := h[g.ID]
	if g.HealthFrom != "" {
		results = h[g.HealthFrom]
	}
	var healthy, others []Target
	for _, t := range g.Members() {
		switch near, passes := g.Reaches(n.Zone, t), results[t.ID].State == Healthy; {
		case t.Draining:
		case near && passes:
			healthy = append(healthy, t)
		case n.Kind == Classic && passes, n.Kind != Classic && near:
			others = append(others, t)
		}
	}
	if len(healthy) > 0 {
		return healthy
	}
	return others
}

// InWorker reports whether the worker listens on the TCP port of l. On a dual-stack node it also does so for a listener
// that is InKernel, and gets the clients whose IP version differs from the targets'.
func (n *Node) InWorker(l *Listener) bool {
	return l.Protocol != UDP && (!n.InKernel(l) || len(n.Addrs) > 1)
}

// InKernel reports whether nftables forwards the connections of l to targets of the client's IP version.
func (c *Config) InKernel(l *Listener) bool {
	if c.Kind != Network || l.Protocol == TLS {
		return false
	}
	for _, used := range l.Default.Forward.Groups {
		for i := range c.Groups {
			if c.Groups[i].ID == used.ID && c.Groups[i].ProxyProtocol != 0 {
				return false
			}
		}
	}
	return true
}
