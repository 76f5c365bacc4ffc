package cloudtrail

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"

	"eucad/store/base/arn"
	"eucad/store/cloud"
	"eucad/store/cloud/audit"
)

// A resource is something that an event is about.
type resource struct {
	kind        string // such as AWS::EC2::Instance, or "" if it is unknown
	name, alias string // a lookup finds it by either: one is its ARN, if that is known
}

// A resourceType says how CloudTrail names a kind of resource.
type resourceType struct {
	service, prefix string // of its ARN, and of that ARN's last field
	parameter       string // with which calls of its service name it
	kind            string // without AWS::
	byARN           bool   // its ResourceName is the ARN, rather than the name
}

// resourceTypes lacks EC2's, whose IDs tell their type. The first match counts.
var resourceTypes = []resourceType{
	{"acm", "certificate/", "", "ACM::Certificate", true},
	{"autoscaling", "autoScalingGroup:", "autoScalingGroupName", "AutoScaling::AutoScalingGroup", false},
	{"autoscaling", "launchConfiguration:", "launchConfigurationName", "AutoScaling::LaunchConfiguration", false},
	{"autoscaling", "scalingPolicy:", "", "AutoScaling::ScalingPolicy", false},
	{"cloudformation", "stack/", "stackName", "CloudFormation::Stack", true},
	{"cloudwatch", "alarm:", "", "CloudWatch::Alarm", false},
	{"cloudwatch", "dashboard/", "", "CloudWatch::Dashboard", false},
	{"dlm", "policy/", "", "DLM::LifecyclePolicy", false},
	{"ec2", "key-pair/", "keyName", "EC2::KeyPair", false},
	{"elasticloadbalancing", "loadbalancer/app/", "", "ElasticLoadBalancingV2::LoadBalancer", true},
	{"elasticloadbalancing", "loadbalancer/net/", "", "ElasticLoadBalancingV2::LoadBalancer", true},
	{"elasticloadbalancing", "loadbalancer/", "loadBalancerName", "ElasticLoadBalancing::LoadBalancer", false},
	{"elasticloadbalancing", "listener/", "", "ElasticLoadBalancingV2::Listener", true},
	{"elasticloadbalancing", "listener-rule/", "", "ElasticLoadBalancingV2::ListenerRule", true},
	{"elasticloadbalancing", "targetgroup/", "", "ElasticLoadBalancingV2::TargetGroup", true},
	{"events", "event-bus/", "", "Events::EventBus", false},
	{"events", "rule/", "", "Events::Rule", false},
	{"iam", "group/", "groupName", "IAM::Group", false},
	{"iam", "instance-profile/", "instanceProfileName", "IAM::InstanceProfile", false},
	{"iam", "policy/", "", "IAM::Policy", true},
	{"iam", "role/", "roleName", "IAM::Role", false},
	{"iam", "user/", "userName", "IAM::User", false},
	{"iam", "access-key/", "accessKeyId", "IAM::AccessKey", false},
	{"kms", "alias/", "", "KMS::Alias", true},
	{"kms", "key/", "keyId", "KMS::Key", true},
	{"lambda", "event-source-mapping:", "", "Lambda::EventSourceMapping", false},
	{"lambda", "function:", "functionName", "Lambda::Function", false},
	{"lambda", "layer:", "", "Lambda::LayerVersion", true},
	{"logs", "log-group:", "logGroupName", "Logs::LogGroup", false},
	{"rbin", "rule/", "", "Rbin::Rule", false},
	{"rds", "cluster:", "dBClusterIdentifier", "RDS::DBCluster", false},
	{"rds", "cluster-pg:", "dBClusterParameterGroupName", "RDS::DBClusterParameterGroup", false},
	{"rds", "cluster-snapshot:", "dBClusterSnapshotIdentifier", "RDS::DBClusterSnapshot", false},
	{"rds", "db:", "dBInstanceIdentifier", "RDS::DBInstance", false},
	{"rds", "es:", "subscriptionName", "RDS::EventSubscription", false},
	{"rds", "og:", "optionGroupName", "RDS::OptionGroup", false},
	{"rds", "pg:", "dBParameterGroupName", "RDS::DBParameterGroup", false},
	{"rds", "snapshot:", "dBSnapshotIdentifier", "RDS::DBSnapshot", false},
	{"rds", "subgrp:", "dBSubnetGroupName", "RDS::DBSubnetGroup", false},
	{"route53", "healthcheck/", "", "Route53::HealthCheck", false},
	{"route53", "hostedzone/", "hostedZoneId", "Route53::HostedZone", false},
	{"s3", "", "bucketName", "S3::Bucket", false},
	{"secretsmanager", "secret:", "secretId", "SecretsManager::Secret", true},
	{"sns", "", "", "SNS::Topic", true},
	{"sqs", "", "queueName", "SQS::Queue", true},
	{"ssm", "document/", "", "SSM::Document", false},
	{"ssm", "parameter/", "", "SSM::Parameter", true},
}

// irregularEC2Types are those whose name does not follow from their ARN.
var irregularEC2Types = map[string]string{"image": "Ami", "elastic-ip": "EIP", "vpc": "VPC", "natgateway": "NatGateway",
	"dhcp-options": "DHCPOptions", "vpc-endpoint": "VPCEndpoint", "vpc-peering-connection": "VPCPeeringConnection",
	"vpc-flow-log": "FlowLog", "dedicated-host": "Host"}

// resourcesOf returns what a call has changed, and then what its parameters name. The latter are all that a read or a
// refused call has. The resource that the action is named after comes first.
func resourcesOf(e *audit.Event) (all []resource) {
	if audit.IsListing(e.Name) {
		return nil
	}
	seen := map[string]bool{"": true}
	add := func(r resource) {
		if !seen[r.name] {
			all = append(all, r)
			seen[r.name], seen[r.alias] = true, true
		}
	}
	for _, r := range e.Resources {
		add(fromARN(r.ARN))
	}
	for _, name := range slices.Sorted(maps.Keys(e.Parameters)) {
		add(fromParameter(e, name))
	}
	main := slices.IndexFunc(all, func(r resource) bool { // RunInstances also creates volumes and interfaces
		_, noun, _ := strings.CutLast(r.kind, "::")
		return noun != "" && strings.Contains(e.Name, noun)
	})
	if main > 0 {
		all[0], all[main] = all[main], all[0]
	}
	return all
}

func fromParameter(e *audit.Event, name string) resource {
	value := e.Parameters[name]
	if arn.Parse(value).Service != "" {
		return fromARN(value)
	}
	if kind := ec2Type(value); kind != "" {
		return resource{kind: kind, name: value}
	}
	if e.ByOperator() && (name == "id" || name == "resource") {
		return resource{name: value}
	}
	for _, t := range resourceTypes {
		if t.parameter != "" && t.parameter == name && e.Source == t.service+".amazonaws.com" {
			return resource{kind: "AWS::" + t.kind, name: value}
		}
	}
	return resource{}
}

func fromARN(text string) resource {
	a := arn.Parse(text)
	if id := path.Base(a.Resource); a.Service == "ec2" && ec2Type(id) != "" {
		return resource{ec2Type(id), id, text}
	}
	for _, t := range resourceTypes {
		name, ok := strings.CutPrefix(a.Resource, t.prefix)
		if !ok || t.service != a.Service {
			continue
		}
		switch t.service {
		case "iam", "autoscaling": // a path or an ID precedes the name
			name = path.Base(name)
		case "secretsmanager": // a random suffix follows the name
			name, _, _ = strings.CutLast(name, "-")
		case "ssm": // the ARN has no leading slash
			if strings.Contains(name, "/") {
				name = "/" + name
			}
		case "cloudformation", "elasticloadbalancing": // an ID follows it
			name, _, _ = strings.Cut(strings.TrimPrefix(strings.TrimPrefix(name, "app/"), "net/"), "/")
		}
		if t.byARN {
			return resource{"AWS::" + t.kind, text, name}
		}
		return resource{"AWS::" + t.kind, name, text}
	}
	return resource{name: text, alias: path.Base(text)}
}

// ec2Type returns the type of the resource with an ID, or "" if the text is none of EC2's IDs.
func ec2Type(id string) string {
	kind := cloud.ResourceType(id)
	if prefix, _, _ := strings.CutLast(id, "-"); kind == "" || cloud.CheckID(prefix, id) != nil {
		return ""
	}
	var regular string
	for word := range strings.SplitSeq(kind, "-") {
		regular += strings.ToUpper(word[:1]) + word[1:]
	}
	return "AWS::EC2::" + cmp.Or(irregularEC2Types[kind], regular)
}
