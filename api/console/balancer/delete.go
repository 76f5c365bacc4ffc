package balancer

import (
	"eucad/api/console/page"
	"eucad/api/console/ui"
)

func deleteForm(r *page.Request) (*ui.Page, error) {
	name := r.Value("name")
	return confirmation(r, "Delete the load balancer "+Link(name).Text+"?",
		"Its connections are closed, and its DNS name is gone for good. "+either(name,
			"Its listeners and policies are deleted. The instances and security groups are kept.",
			"Its listeners and rules are deleted. The target groups, security groups and Elastic IPs are kept."), "DeleteLoadBalancer")
}

func remove(r *page.Request) (page.Outcome, error) {
	name := r.Value("name")
	return page.Done(balancers.URL, "Deleted %s.", Link(name).Text),
		r.Do(either(name, "elb", "elbv2")+":DeleteLoadBalancer", either(name, "LoadBalancerName", "LoadBalancerArn"), name)
}
