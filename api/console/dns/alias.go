package dns

import (
	"cmp"
	"slices"

	"eucad/api/console/balancer"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	ec2 "eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/api/route53/wire"
)

// maxSuggested is how many load balancers, endpoints and records of the zone are read for suggestions.
const maxSuggested = 100

// aliasTargets suggests what the alias s can point to. It leaves out what the user may not list.
func aliasTargets(r *page.Request, s *wire.ResourceRecordSet) (options []ui.Option) {
	kind := cmp.Or(r.Value("RecordType"), *s.Type)
	if kind == "A" || kind == "AAAA" {
		balancers, _ := balancer.List(r)
		for _, lb := range balancers[:min(len(balancers), maxSuggested)] {
			options = append(options, ui.Option{Value: lb.DNSName, Label: "Load balancer " + balancer.Link(lb.Name).Text})
		}
		endpoints, _ := r.Call[ec2.DescribeVpcEndpointsOutput](
			&ec2.DescribeVpcEndpointsInput{MaxResults: new(int64(maxSuggested))})
		for _, e := range endpoints.VpcEndpoints {
			if len(e.DnsEntries) > 0 {
				options = append(options,
					ui.Option{Value: query.Val(e.DnsEntries[0].DnsName), Label: "Endpoint of " + query.Val(e.ServiceName)})
			}
		}
	}
	out, _ := r.Call[wire.ListResourceRecordSetsOutput](
		&wire.ListResourceRecordSetsInput{HostedZoneId: pathID(r), MaxItems: new(int64(maxSuggested))})
	for _, other := range out.ResourceRecordSets {
		if *other.Type == kind && *other.Name != query.Val(s.Name) {
			options = append(options, ui.Option{Value: DisplayName(other.Name), Label: "Record of this zone"})
		}
	}
	return slices.Compact(options) // weighted records share their name
}
