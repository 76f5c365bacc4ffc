package cloud

import (
	"slices"
	"time"
)

// An Endpoint connects a VPC to one of the cloud's services without an internet gateway.
//
// A gateway endpoint is for S3: the route tables that use it have a route to S3Addresses with its id.
// An interface endpoint has a network interface in each of its subnets.
type Endpoint struct {
	ID        string
	AccountID string
	VpcID     string
	Policy    string // who may do what through it, in IAM's policy language
	Created   time.Time

	// The rest is for interface endpoints.
	Service      string   `json:",omitempty"` // its signing name; "" for a gateway endpoint
	Interfaces   []string `json:",omitempty"`
	Groups       []string `json:",omitempty"` // security groups of the interfaces
	AddressType  string   `json:",omitempty"` // "ipv4", "dualstack" or "ipv6"
	RecordType   string   `json:",omitempty"` // of DNS records: the same, or "service-defined"
	PrivateDNS   bool     `json:",omitempty"` // the service's usual name resolves to it in the VPC,
	ResolverOnly bool     `json:",omitempty"` // unless that is left to the VPC's gateway endpoint
}

// IsGateway reports whether e is a gateway endpoint.
func (e *Endpoint) IsGateway() bool { return e.Service == "" }

// EndpointServiceName returns the name by which CreateVpcEndpoint knows a service.
func (s *Site) EndpointServiceName(service string) string {
	if service == "iam" || service == "route53" { // they are global
		return "com.amazonaws." + service
	}
	return s.ServiceName(service)
}

// ServiceHosts returns the DNS names that AWS's clients use for a service unless they are given an endpoint.
func ServiceHosts(service, region string) []string {
	host := service + "." + region + ".amazonaws.com"
	switch service {
	case "iam", "route53":
		return []string{service + ".amazonaws.com"}
	case "s3":
		return []string{host, "*." + host}
	}
	return []string{host}
}

// EndpointZoneID is the hosted zone by which an alias record names an interface endpoint.
const EndpointZoneID = "Z7HUB22UULQXV"

// EndpointDomain returns the domain of the names of a service's interface endpoints.
func EndpointDomain(service, region string) string {
	return service + "." + region + ".vpce.amazonaws.com"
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
	A, AAAA      bool     `json:",omitempty"`
}

// DNS returns the records of the endpoint's network interface in a zone.
func (e *Endpoint) DNS(region, zone string) *EndpointDNS {
	out := &EndpointDNS{A: e.RecordType != "ipv6", AAAA: e.RecordType != "ipv4"}
	for _, host := range []string{e.Host(region, ""), e.Host(region, zone)} {
		out.Names = append(out.Names, host)
		if e.Service == "s3" { // clients use bucket.HOST, and put the bucket's name before that
			out.Names = append(out.Names, "*."+host, "*.bucket."+host)
		}
	}
	if e.PrivateDNS && !e.ResolverOnly {
		out.PrivateNames = endpointHosts(e.Service, region)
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
