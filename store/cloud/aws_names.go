package cloud

import (
	"slices"
	"strings"
)

// The tags of a VPC that hold its AWSNames. EC2 has no such attribute, and every client can set a tag.
const (
	AWSNamesTag       = "eucad:aws-names"
	AWSNamesExceptTag = "eucad:aws-names-except" // also with a suffix, because a value has only 256 characters

	// AWSNamesDefaultTag has the operator's default from when the VPC was created. Users cannot change a tag with this
	// prefix, and OpenTofu does not report it as drift.
	AWSNamesDefaultTag = "aws:eucad:aws-names"
)

// The values of AWSNamesTag.
const (
	AWSNamesOff      = "off"
	AWSNamesRegional = "regional" // the names of the cloud's region
	AWSNamesGlobal   = "global"   // also those that all of AWS's regions share
)

// AWSNamesScopes lists those values.
var AWSNamesScopes = []string{AWSNamesOff, AWSNamesRegional, AWSNamesGlobal}

// AWSNames says which of AWS's host names lead to the cloud in a VPC.
type AWSNames struct {
	Scope  string   `json:",omitempty"` // "" is off
	Except []string `json:",omitempty"` // these names and their subdomains still lead to AWS
}

// On reports whether any name leads to the cloud.
func (a AWSNames) On() bool { return a.Scope != "" }

// Hosts returns the names of a service that lead to the cloud, without regard to exceptions.
func (a AWSNames) Hosts(service, region string) []string {
	switch {
	case !a.On():
		return nil
	case a.Scope == AWSNamesGlobal, region == "us-east-1": // which serves the global names, so its clients use them
		return AllServiceHosts(service, region)
	}
	return regionalHosts(service, region)
}

// IsAWSNamesTag reports whether ParseAWSNames reads a tag with this key.
func IsAWSNamesTag(key string) bool {
	return strings.HasPrefix(key, AWSNamesTag) || key == AWSNamesDefaultTag
}

// ParseAWSNames returns the setting in the tags of a VPC.
func ParseAWSNames(tags []Tag) (a AWSNames, _ error) {
	for _, t := range tags {
		switch {
		case t.Key == AWSNamesTag, t.Key == AWSNamesDefaultTag && a.Scope == "":
			if a.Scope = t.Value; !slices.Contains(AWSNamesScopes, a.Scope) {
				return AWSNames{}, Faultf("InvalidParameterValue", "The tag %s must be off, regional or global, not '%s'.",
					t.Key, Clip(t.Value))
			}
		case strings.HasPrefix(t.Key, AWSNamesExceptTag):
			for name := range strings.FieldsSeq(strings.ToLower(t.Value)) {
				if !isAWSHost(name) {
					return AWSNames{}, Faultf("InvalidParameterValue", "The tag %s must list host names in amazonaws.com or "+
						"api.aws, separated by spaces and without wildcards, not '%s'.", t.Key, Clip(name))
				}
				a.Except = append(a.Except, name)
			}
		case strings.HasPrefix(t.Key, AWSNamesTag):
			return AWSNames{}, Faultf("InvalidParameterValue", "The tag key '%s' is unknown. Use %s or %s.", Clip(t.Key),
				AWSNamesTag, AWSNamesExceptTag)
		}
	}
	if a.Scope == AWSNamesOff || a.Scope == "" {
		return AWSNames{}, nil
	}
	return a, nil
}

func isAWSHost(name string) bool {
	return (strings.HasSuffix(name, ".amazonaws.com") || strings.HasSuffix(name, ".api.aws")) &&
		strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789-_.") == "" && !strings.Contains("."+name, "..")
}

// AllServiceHosts returns all names by which clients may call a service. "*." stands for any subdomain.
func AllServiceHosts(service, region string) []string {
	return append(regionalHosts(service, region), globalHosts(service, region)...)
}

// endpointHosts returns the names that private DNS gives to an interface endpoint.
func endpointHosts(service, region string) []string {
	if hosts := regionalHosts(service, region); hosts != nil {
		return hosts
	}
	return globalHosts(service, region)
}

// regionalHosts returns a service's usual, FIPS, dual-stack and legacy names in a region.
func regionalHosts(service, region string) (hosts []string) {
	domain := region + ".amazonaws.com"
	switch service {
	case "iam", "route53":
		return nil
	case "s3":
		for _, label := range []string{"s3", "s3-fips", "s3-control", "s3-control-fips"} {
			hosts = append(hosts, label+"."+domain, label+".dualstack."+domain)
		}
		return withSubdomains(append(hosts, "s3-"+domain, "s3-website."+domain, "s3-website-"+domain)...)
	}
	for _, label := range []string{service, service + "-fips"} {
		hosts = append(hosts, label+"."+domain, label+"."+region+".api.aws")
	}
	switch service {
	case "ec2":
		hosts = append(hosts, region+".ec2.amazonaws.com")
	case "sqs":
		hosts = append(hosts, region+".queue.amazonaws.com")
	}
	return hosts
}

// globalHosts returns the names that clients use for a service whatever their region is.
func globalHosts(service, region string) []string {
	switch service {
	case "iam", "route53":
		return []string{service + ".amazonaws.com", service + "-fips.amazonaws.com", service + ".global.api.aws",
			service + "-fips.global.api.aws"}
	case "autoscaling", "ec2", "elasticloadbalancing", "monitoring", "sts":
		return []string{service + ".amazonaws.com"}
	case "s3":
		return withSubdomains("s3.amazonaws.com", "s3-external-1.amazonaws.com")
	case "sqs":
		return []string{"queue.amazonaws.com"}
	case "ce":
		if region != "us-east-1" { // Cost Explorer has only this region
			return regionalHosts(service, "us-east-1")
		}
	}
	return nil
}

func withSubdomains(hosts ...string) (all []string) {
	for _, host := range hosts {
		all = append(all, host, "*."+host)
	}
	return all
}
