package cloud

import (
	"slices"
	"strings"
)

// hostPrefix returns what precedes the region in a service's host names: api.ecr for ecr.api.
func hostPrefix(service string) string {
	labels := strings.Split(service, ".")
	slices.Reverse(labels)
	return strings.Join(labels, ".")
}

// ServiceHosts returns the DNS names that AWS's clients use for a service unless they are given an endpoint. The
// exceptions follow the SDKs' endpoint rules.
func ServiceHosts(service, region string) []string {
	prefix, domain := hostPrefix(service), region+".amazonaws.com"
	switch service {
	case "iam", "route53", "savingsplans":
		domain = "amazonaws.com"
	case "s3", "ecr.dkr", "execute-api":
		return withSubdomains(prefix + "." + domain)
	case "application-signals", "bcm-data-exports", "bcm-pricing-calculator", "billing", "datazone", "dsql", "eks-auth",
		"freetier", "invoicing", "kendra-ranking", "networkflowmonitor", "qbusiness", "s3vectors":
		domain = region + ".api.aws"
	case "codecatalyst":
		domain = "global.api.aws"
	case "signin":
		prefix, domain = region, "signin.aws.amazon.com"
	default:
		if other, ok := hostPrefixes[service]; ok {
			prefix = other
		}
	}
	return []string{prefix + "." + domain}
}

// hostPrefixes are those that do not follow from the name of the endpoint service.
var hostPrefixes = map[string]string{
	"appstream.api": "appstream2", "codeartifact.api": "codeartifact", "codeconnections.api": "codeconnections",
	"codestar-connections.api": "codestar-connections", "dynamodb-streams": "streams.dynamodb",
	"kinesis-firehose": "firehose", "kinesis-streams": "kinesis", "kinesis-streams-fips": "kinesis-fips",
	"memorydb-fips": "memory-db-fips", "pinpoint-sms-voice-v2": "sms-voice", "qapps": "data.qapps",
}
