package stack

import (
	"net/url"
	"path"
	"strings"

	"eucad/api/console/alarm"
	"eucad/api/console/balancer"
	"eucad/api/console/dashboard"
	"eucad/api/console/database"
	"eucad/api/console/dns"
	"eucad/api/console/function"
	"eucad/api/console/iam/entity"
	"eucad/api/console/kms"
	"eucad/api/console/loggroup"
	"eucad/api/console/page"
	"eucad/api/console/recyclebin"
	"eucad/api/console/scaling"
	"eucad/api/console/ui"
	"eucad/api/query"
)

// physical returns a resource's physical ID, as a link if the console has a page for its type.
func physical(r *page.Request, resourceType, physicalID *string) ui.Value {
	id := query.Val(physicalID)
	if id == "" {
		return ui.Value{}
	}
	named := func(path, name string) ui.Value { return ui.Link(name, page.URL(path, "name", name)) }
	events := "arn:aws:events:" + r.Site.Region + ":" + r.Session.Viewer.Account
	switch strings.TrimPrefix(query.Val(resourceType), "AWS::") {
	case "AutoScaling::AutoScalingGroup":
		return scaling.Link(id)
	case "CertificateManager::Certificate":
		return named("/certificates/detail", id)
	case "CloudFormation::Stack":
		return Link(id)
	case "CloudWatch::Alarm", "CloudWatch::CompositeAlarm":
		return alarm.Link(id)
	case "CloudWatch::Dashboard":
		return dashboard.Link(id)
	case "DLM::LifecyclePolicy":
		return ui.Link(id, page.URL("/lifecycle-policies/detail", "id", id))
	case "EC2::CapacityReservation", "EC2::Instance", "EC2::LaunchTemplate", "EC2::SecurityGroup", "EC2::Subnet",
		"EC2::Volume", "EC2::VPC":
		return ui.Resource(id)
	case "EC2::EIP":
		return ui.Link(id, page.URL("/addresses", "q", id))
	case "EC2::KeyPair":
		return ui.Link(id, page.URL("/key-pairs", "q", id))
	case "ElasticLoadBalancing::LoadBalancer", "ElasticLoadBalancingV2::Listener",
		"ElasticLoadBalancingV2::LoadBalancer", "ElasticLoadBalancingV2::TargetGroup":
		return balancer.Link(id)
	case "Events::EventBus":
		return ui.Link(id, named("/event-rules/bus", events+":event-bus/"+id).URL)
	case "Events::Rule": // RULE or BUS|RULE
		return ui.Link(id, named("/event-rules/rule", events+":rule/"+strings.Replace(id, "|", "/", 1)).URL)
	case "IAM::Group":
		return entity.Group.Named(id).Link()
	case "IAM::ManagedPolicy":
		return entity.PolicyLink(id)
	case "IAM::Role":
		return entity.Role.Named(id).Link()
	case "IAM::User":
		return entity.User.Named(id).Link()
	case "KMS::Key":
		return kms.Link(id)
	case "Lambda::Function":
		return function.Link(id)
	case "Logs::LogGroup":
		return loggroup.Link(id)
	case "Rbin::Rule":
		return recyclebin.RuleLink(id)
	case "RDS::DBCluster":
		return database.Cluster.Link(id)
	case "RDS::DBInstance":
		return database.Instance.Link(id)
	case "Route53::HealthCheck":
		return ui.Link(id, dns.Checks.URL(id))
	case "Route53::HostedZone":
		return ui.Link(id, dns.Zones.URL(id))
	case "S3::Bucket":
		return ui.Link(id, "/buckets/"+url.PathEscape(id))
	case "SecretsManager::Secret":
		return named("/secrets/detail", id)
	case "SNS::Topic":
		return named("/topics/detail", id[strings.LastIndexByte(id, ':')+1:])
	case "SQS::Queue":
		return named("/queues/detail", path.Base(id))
	case "SSM::Parameter":
		return named("/parameters/detail", id)
	}
	return ui.Mono(id)
}
