package elb

import (
	"slices"
	"time"

	"eucad/net/balancer"
)

// Classic is what only a Classic Load Balancer has. Its instances are Targets whose Group is its ARN.
type Classic struct {
	Listeners []ClassicListener   `json:",omitempty"`
	Policies  []Policy            `json:",omitempty"`
	Backends  map[uint16][]string `json:",omitempty"` // names of Policies, by instance port

	Check       balancer.HealthCheck
	CheckTarget string // as the caller spelled it, because clients compare it: "http:80/health"

	CrossZone        bool `json:",omitempty"`
	Draining         bool `json:",omitempty"`
	DrainTimeout     time.Duration
	IdleTimeout      time.Duration
	DesyncMitigation string
	Logs             ClassicLogs `json:",omitzero"`
}

// A ClassicListener forwards one port to a port of all instances.
type ClassicListener struct {
	Protocol, InstanceProtocol balancer.Protocol
	Port, InstancePort         uint16
	Certificate                string   `json:",omitempty"` // its ARN
	Policies                   []string `json:",omitempty"` // at most one for stickiness, and one for TLS
}

// ClassicLogs are the settings of access logs.
type ClassicLogs struct {
	Enabled        bool
	Bucket, Prefix string
	Interval       time.Duration
}

// A Policy has the attributes that the caller gave it, and in one of the last three fields what they mean.
type Policy struct {
	Name, Type string
	Attributes map[string]string

	Stickiness    balancer.Stickiness     `json:",omitzero"`
	Security      balancer.SecurityPolicy `json:",omitzero"`
	ProxyProtocol bool                    `json:",omitempty"`
}

// IsHTTP reports whether l reads requests, rather than passing on bytes.
func (l *ClassicListener) IsHTTP() bool {
	return l.Protocol == balancer.HTTP || l.Protocol == balancer.HTTPS
}

// Listener returns the listener on a port, or nil.
func (c *Classic) Listener(port int64) *ClassicListener {
	if i := slices.IndexFunc(c.Listeners, func(l ClassicListener) bool { return int64(l.Port) == port }); i >= 0 {
		return &c.Listeners[i]
	}
	return nil
}

// Policy returns the policy of that name, or nil.
func (c *Classic) Policy(name string) *Policy {
	if i := slices.IndexFunc(c.Policies, func(p Policy) bool { return p.Name == name }); i >= 0 {
		return &c.Policies[i]
	}
	return nil
}

// ProxyProtocol returns the version of the PROXY protocol that an instance port expects, or 0.
func (c *Classic) ProxyProtocol(port uint16) int {
	for _, p := range c.Policies {
		if p.ProxyProtocol && slices.Contains(c.Backends[port], p.Name) {
			return 1
		}
	}
	return 0
}

// DrainDelay returns how long a deregistered instance keeps its connections.
func (c *Classic) DrainDelay() time.Duration {
	if !c.Draining {
		return 0
	}
	return c.DrainTimeout
}
