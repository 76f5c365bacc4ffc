package network

import (
	"net/netip"
	"strings"

	"eucad/api/ec2/wire"
	"eucad/net/balancer"
	"eucad/store/cloud"
)

// A NIC is an interface with what describing it takes.
type NIC struct {
	cloud.Interface
	GroupSet    []wire.GroupIdentifier // its Groups, with names
	Addresses   []cloud.Address        // public ones that lead to it
	PrivateName string                 // in DNS

	detached *cloud.Detachment // an ended attachment that the request asks for by id
}

// kind returns what EC2 calls the type of the interface.
func (n *NIC) kind() string {
	switch {
	case n.Endpoint != nil:
		return "vpc_endpoint"
	case n.Balancer.Kind == string(balancer.Network):
		return "network_load_balancer"
	case ofDatabase(&n.Interface):
	case n.OfServiceGuest():
		return "lambda"
	case n.Manager != "" && !n.OfBalancer():
		return "nat_gateway"
	}
	return "interface"
}

// Public returns the address that leads to ip of the interface, and whether there is one.
func (n *NIC) Public(ip netip.Addr) (cloud.Address, bool) {
	for _, a := range n.Addresses {
		if a.PrivateIP == ip || !a.PrivateIP.IsValid() && ip == n.PrivateIP {
			return a, true
		}
	}
	return cloud.Address{}, false
}

// PrivateIPs returns the private addresses of an interface, the primary one first.
func PrivateIPs(n *NIC) []string { return texts(n.IPv4()) }

// PrimaryIP returns the primary private address, or "" if the interface is IPv6-only.
func (n *NIC) PrimaryIP() string {
	if n.IPv6Only() {
		return ""
	}
	return n.PrivateIP.String()
}

// IPv6Texts returns the IPv6 addresses of an interface.
func IPv6Texts(n *NIC) []string { return texts(n.IPv6) }

// Primaries says of each private address whether it is the primary one.
func Primaries(n *NIC) []string {
	return []string{"true", "false"}[:min(2, len(n.IPv4()))]
}

// AddressOwner tells who owns a public address in the API's eyes: one that an
// instance got by itself is the cloud's.
func AddressOwner(a *cloud.Address) string {
	if a.Auto {
		return "amazon"
	}
	return a.AccountID
}

// shownInstance returns the instance that has an interface, unless that is hidden from its owner.
func shownInstance(n *cloud.Interface) string {
	if n.OfServiceGuest() {
		return ""
	}
	return n.InstanceID
}

// attachmentOwner returns who has attached an interface, or "". Terraform finds those of load balancers by it.
func attachmentOwner(n *cloud.Interface) string {
	switch {
	case ofDatabase(n):
		return rdsRequester
	case n.Balancer.Kind == string(balancer.Network), n.OfServiceGuest():
		return "amazon-aws"
	case n.OfBalancer():
		return elbRequester
	case n.InstanceID != "":
		return n.AccountID
	}
	return ""
}

const (
	elbRequester = "amazon-elb"
	rdsRequester = "amazon-rds"
)

func ofDatabase(n *cloud.Interface) bool { return strings.HasPrefix(n.Manager, "arn:aws:rds:") }

func (n *NIC) requester() string {
	if n.OfBalancer() {
		return elbRequester
	}
	if ofDatabase(&n.Interface) {
		return rdsRequester
	}
	return ""
}
