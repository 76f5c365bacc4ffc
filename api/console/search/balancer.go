package search

import (
	"slices"

	"eucad/api/console/balancer"
	"eucad/api/console/page"
	"eucad/api/query"
)

func loadBalancers(r *page.Request) (found []Resource, err error) {
	all, err := balancer.List(r)
	for _, lb := range all {
		link := balancer.Link(lb.Name)
		found = append(found, Resource{ID: lb.Name, Name: link.Text, URL: link.URL, row: lb.ARN, arn: lb.ARN,
			Texts: slices.Concat([]string{lb.DNSName, lb.VpcID}, lb.Subnets, lb.SecurityGroups)})
	}
	return found, err
}

func targetGroups(r *page.Request) (found []Resource, err error) {
	all, err := balancer.AllGroups(r)
	for _, g := range all {
		link := balancer.Link(*g.TargetGroupArn)
		found = append(found, Resource{ID: *g.TargetGroupArn, Name: link.Text, URL: link.URL,
			arn: *g.TargetGroupArn, Texts: []string{query.Val(g.VpcId)}})
	}
	return found, err
}
