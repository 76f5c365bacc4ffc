package cloud

import (
	"cmp"
	"slices"
	"time"
)

// An Endpoint connects a VPC to one of the cloud's services without an internet gateway.
//
// A gateway endpoint has a route to its GatewayPrefixList in each route table that uses it.
// An interface endpoint has a network interface in each of its subnets.
type Endpoint struct {
	ID        string
	AccountID string
	VpcID     string
	Policy    string // who may do what through it, in IAM's policy language
	Created   time.Time
	Gateway   string `json:",omitempty"` // the service of a gateway endpoint; "" for S3

	// The rest is for interface endpoints.
	Service      string   `json:",omitempty"` // its signing name; "" for a gateway endpoint
	Unserved     bool     `json:",omitempty"` // eucad lacks the service
	Interfaces   []string `json:",omitempty"`
	Groups       []string `json:",omitempty"` // security groups of the interfaces
	AddressType  string   `json:",omitempty"` // "ipv4", "dualstack" or "ipv6"
	RecordType   string   `json:",omitempty"` // of DNS records: the same, or "service-defined"
	PrivateDNS   bool     `json:",omitempty"` // the service's usual name resolves to it in the VPC,
	ResolverOnly bool     `json:",omitempty"` // unless that is left to the VPC's gateway endpoint
}

// IsGateway reports whether e is a gateway endpoint.
func (e *Endpoint) IsGateway() bool { return e.Service == "" }

// ServiceName returns the service of an endpoint of either type.
func (e *Endpoint) ServiceName() string { return cmp.Or(e.Service, e.Gateway, "s3") }

// GatewayPrefixList returns the prefix list that the gateway endpoints of a service route, or "" if it has none.
func GatewayPrefixList(service string) string {
	switch service {
	case "s3":
		return S3Addresses
	case "dynamodb":
		return "pl-02cd2c6b" // which is empty, so such an endpoint carries no traffic
	}
	return ""
}

// EndpointZoneID is the hosted zone by which an alias record names an interface endpoint.
const EndpointZoneID = "Z7HUB22UULQXV"

// EndpointDomain returns the domain of the names of a service's interface endpoints.
func EndpointDomain(service, region string) string {
	return hostPrefix(service) + "." + region + ".vpce.amazonaws.com"
}

// Host returns the DNS name of an interface endpoint in one zone or, with "", in all of them.
func (e *Endpoint) Host(region, zone string) string {
	label := e.ID + "-" + e.ID[len(e.ID)-8:]
	if zone != "" {
		label += "-" + zone
	}
	return label + "." + EndpointDomain(e.Service, region)
}

// EndpointDNS are the DNS records of one network interface of an interface endpoint.
type EndpointDNS struct {
	Names        []string // the endpoint's own; "*." stands for any subdomain
	PrivateNames []string `json:",omitempty"` // the service's, which resolve to it only in its own VPC
	Unserved     bool     `json:",omitempty"` // so AWSNames.Except applies to PrivateNames
	A, AAAA      bool     `json:",omitempty"`
}

// DNS returns the records of the endpoint's network interface in a zone.
func (e *Endpoint) DNS(region, zone string) *EndpointDNS {
	out := &EndpointDNS{A: e.RecordType != "ipv6", AAAA: e.RecordType != "ipv4", Unserved: e.Unserved}
	for _, host := range []string{e.Host(region, ""), e.Host(region, zone)} {
		out.Names = append(out.Names, host)
		if e.Service == "s3" { // clients use bucket.HOST, and put the bucket's name before that
			out.Names = append(out.Names, "*."+host, "*.bucket."+host)
		}
	}
	if e.PrivateDNS && !e.ResolverOnly {
		if out.PrivateNames = endpointHosts(e.Service, region); e.Unserved {
			out.PrivateNames = ServiceHosts(e.Service, region)
		}
	}
	return out
}

// All returns the names of both kinds.
func (d *EndpointDNS) All() []string { return slices.Concat(d.Names, d.PrivateNames) }

// AnyEndpointPolicy is the policy of an Endpoint that was given none, as AWS words it.
const AnyEndpointPolicy = `{"Version":"2008-10-17","Statement":[{"Effect":"Allow","Principal":"*","Action":"*",` +
	`"Resource":"*"}]}`

// S3Addresses is the id of the prefix list of S3's addresses, which is the cloud's own.
const S3Addresses = "pl-63a5400a"
