package fabric

import "net/netip"

// APIRelay is where a router with AWSNames accepts its guests' connections to the cloud's APIs, on EndpointPorts.
var APIRelay = netip.MustParseAddr("169.254.172.2")

// AWSNames are the host names of AWS that a router's DNS answers itself, unless its Names or a hosted zone have them.
type AWSNames struct {
	Names  []Name
	Except []string `json:",omitempty"` // with their subdomains
}
