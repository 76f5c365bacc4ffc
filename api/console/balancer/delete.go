package balancer

import (
	"eucad/api/console/page"
	"eucad/api/console/ui"
	classic "eucad/api/elb/wire"
	"eucad/api/elbv2/wire"
)

func deleteForm(r *page.Request) (*ui.Page, error) {
	name := r.Value("name")
	return ui.Confirmation{Verb: "Delete", What: "the load balancer " + Link(name).Text, Parent: Link(name),
		Permission: prefix + "DeleteLoadBalancer",
		Effect: "Its connections are closed, and its DNS name is gone for good. " + either(name,
			"Its listeners and policies are deleted. The instances and security groups are kept.",
			"Its listeners and rules are deleted. The target groups, security groups and Elastic IPs are kept.")}.Page(), nil
}

func remove(r *page.Request) (page.Outcome, error) {
	name := r.Value("name")
	return page.Done(balancers.URL, "Deleted %s.", Link(name).Text), execEither(r, name,
		&classic.DeleteLoadBalancerInput{LoadBalancerName: &name}, &wire.DeleteLoadBalancerInput{LoadBalancerArn: &name})
}
