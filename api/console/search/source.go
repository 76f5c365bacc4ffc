package search

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"eucad/api/console/dns"
	"eucad/api/console/iam/entity"
	"eucad/api/console/kms"
	"eucad/api/console/messaging"
	"eucad/api/console/page"
	"eucad/api/console/tagform"
	"eucad/api/console/ui"
	"eucad/api/ec2/instance/summary"
	"eucad/store/cloud"
)

// sources returns every type of resource that an account can have, in the order of the results.
func sources() []Source {
	ec2 := func(kind, plural, id, name string, params ...string) Source {
		return listing{action: "ec2:Describe" + plural, id: id, name: name, params: params}.source(kind)
	}
	entities := func(k entity.Kind) listing {
		return listing{action: "iam:List" + string(k) + "s", id: string(k) + "Name",
			url: func(name string) string { return k.Named(name).URL("") }}
	}
	iam := func(plural, id string) listing {
		return listing{action: "iam:List" + plural, id: id, url: func(string) string { return "" }}
	}
	policies := listing{action: "iam:ListPolicies", id: "Arn", name: "PolicyName", params: []string{"Scope", "Local"},
		url: func(arn string) string { return entity.PolicyLink(arn).URL }}
	return []Source{
		{Type: "Instance", permission: "ec2:DescribeInstances", List: instances},
		ec2("Image", "Images", "ImageId", "Name"),
		ec2("Key pair", "KeyPairs", "KeyPairId", "KeyName"),
		ec2("Launch template", "LaunchTemplates", "LaunchTemplateId", "LaunchTemplateName"),
		ec2("Placement group", "PlacementGroups", "GroupId", "GroupName"),
		ec2("Spot request", "SpotInstanceRequests", "SpotInstanceRequestId", ""),
		ec2("Fleet", "Fleets", "FleetId", ""),
		ec2("Spot Fleet", "SpotFleetRequests", "SpotFleetRequestId", ""),
		ec2("Reservation", "CapacityReservations", "CapacityReservationId", ""),
		ec2("Dedicated Host", "Hosts", "HostId", ""),
		ec2("Volume", "Volumes", "VolumeId", ""),
		ec2("Snapshot", "Snapshots", "SnapshotId", ""),
		{Type: "Bucket", permission: "s3:ListAllMyBuckets", List: buckets, tags: bucketTags},
		{Type: "Parameter", permission: "ssm:DescribeParameters", List: parameters, tags: parameterTags},
		{Type: "Secret", permission: "secretsmanager:ListSecrets", List: secrets},
		{Type: "Log group", permission: "logs:ListLogGroups", List: logGroups, tags: logGroupTags},
		{Type: "Queue", permission: "sqs:ListQueues", List: linked(messaging.Queues)},
		{Type: "Topic", permission: "sns:ListTopics", List: linked(messaging.Topics)},
		{Type: "KMS key", permission: "kms:ListKeys", List: keys, tags: keyTags},
		{Type: "Certificate", permission: "acm:ListCertificates", List: certificates, tags: certificateTags},
		ec2("VPC", "Vpcs", "VpcId", ""),
		ec2("Subnet", "Subnets", "SubnetId", ""),
		ec2("Security group", "SecurityGroups", "GroupId", "GroupName"),
		ec2("Elastic IP", "Addresses", "AllocationId", "PublicIp"),
		ec2("Network interface", "NetworkInterfaces", "NetworkInterfaceId", ""),
		ec2("Route table", "RouteTables", "RouteTableId", ""),
		ec2("Network ACL", "NetworkAcls", "NetworkAclId", ""),
		ec2("Internet gateway", "InternetGateways", "InternetGatewayId", ""),
		ec2("Egress-only gateway", "EgressOnlyInternetGateways", "EgressOnlyInternetGatewayId", ""),
		ec2("NAT gateway", "NatGateways", "NatGatewayId", ""),
		ec2("VPC endpoint", "VpcEndpoints", "VpcEndpointId", ""),
		ec2("VPC peering", "VpcPeeringConnections", "VpcPeeringConnectionId", ""),
		ec2("DHCP options", "DhcpOptions", "DhcpOptionsId", ""),
		ec2("Prefix list", "ManagedPrefixLists", "PrefixListId", "PrefixListName"),
		ec2("Flow log", "FlowLogs", "FlowLogId", ""),
		{Type: "Load balancer", permission: "elasticloadbalancing:DescribeLoadBalancers", List: loadBalancers,
			tags: balancerTags},
		{Type: "Target group", permission: "elasticloadbalancing:DescribeTargetGroups", List: targetGroups,
			tags: balancerTags},
		{Type: "Auto Scaling group", permission: "autoscaling:DescribeAutoScalingGroups", List: scalingGroups},
		{Type: "Stack", permission: "cloudformation:DescribeStacks", List: stacks},
		{Type: "Alarm", permission: "cloudwatch:DescribeAlarms", List: alarms, tags: cloudWatchTags},
		{Type: "Dashboard", permission: "cloudwatch:ListDashboards", List: dashboards, tags: cloudWatchTags},
		{Type: "Hosted zone", permission: "route53:ListHostedZones", List: hostedZones, tags: dnsTags(dns.Zones)},
		{Type: "Health check", permission: "route53:ListHealthChecks", List: healthChecks, tags: dnsTags(dns.Checks)},
		entities(entity.User).tagged("User", "iam:ListUserTags", "UserName"),
		entities(entity.Group).source("Group"),
		entities(entity.Role).tagged("Role", "iam:ListRoleTags", "RoleName"),
		policies.tagged("Policy", "iam:ListPolicyTags", "PolicyArn"),
		iam("InstanceProfiles", "InstanceProfileName").
			tagged("Instance profile", "iam:ListInstanceProfileTags", "InstanceProfileName"),
		iam("OpenIDConnectProviders", "Arn").
			tagged("OIDC provider", "iam:ListOpenIDConnectProviderTags", "OpenIDConnectProviderArn"),
		iam("ServerCertificates", "ServerCertificateName").
			tagged("Server certificate", "iam:ListServerCertificateTags", "ServerCertificateName"),
		iam("VirtualMFADevices", "SerialNumber").tagged("MFA device", "iam:ListMFADeviceTags", "SerialNumber"),
	}
}

// paginate calls read with the token that it last returned, until there is none.
func paginate(read func(token string) (found []Resource, next string, err error)) (all []Resource, err error) {
	var token string
	for range maxPages {
		var found []Resource
		found, token, err = read(token)
		if all = append(all, found...); err != nil || token == "" {
			return all, err
		}
	}
	return all, cloud.Faultf("InvalidRequest", "Only the first %d were searched.", len(all))
}

func tagTexts(tags []tagform.Tag) (texts []string) {
	for _, t := range tags {
		texts = append(texts, t.Key+"="+t.Value)
	}
	return texts
}

// instances reads summaries, because an account can have many instances.
func instances(r *page.Request) (found []Resource, err error) {
	out, err := r.Query("ec2:DescribeInstances", nil)
	if err != nil {
		return nil, err
	}
	answer, ok := out.(summary.Answer)
	if !ok {
		return nil, fmt.Errorf("ec2:DescribeInstances: a %T has no summaries", out)
	}
	for _, i := range answer.Summaries() {
		found = append(found, Resource{ID: i.ID, Name: i.Name, URL: ui.Resource(i.ID).URL,
			Texts: strings.Split(i.Text, "\n")})
	}
	return found, nil
}

func buckets(r *page.Request) ([]Resource, error) {
	return paginate(func(token string) (found []Resource, next string, err error) {
		var out struct {
			Names             []string `xml:"Buckets>Bucket>Name"`
			ContinuationToken string
		}
		err = r.S3(page.S3Request{Method: http.MethodGet, Query: page.Params("continuation-token", token)}, &out)
		for _, name := range out.Names {
			found = append(found, Resource{ID: name, URL: "/buckets/" + url.PathEscape(name)})
		}
		return found, out.ContinuationToken, err
	})
}

func bucketTags(r *page.Request, name string) ([]string, error) {
	var out struct {
		Tags []tagform.Tag `xml:"TagSet>Tag"`
	}
	err := r.S3(page.S3Request{Method: http.MethodGet, Bucket: name, Query: url.Values{"tagging": {""}}}, &out)
	const noTags = "NoSuchTagSet"
	if cloud.FaultCode(err) == noTags {
		return nil, nil
	}
	return tagTexts(out.Tags), err
}

func parameters(r *page.Request) ([]Resource, error) {
	return named(r, "ssm:DescribeParameters", map[string]any{"MaxResults": 50}, "/parameters/detail")
}

func secrets(r *page.Request) ([]Resource, error) {
	return named(r, "secretsmanager:ListSecrets", map[string]any{"IncludePlannedDeletion": true}, "/secrets/detail")
}

// linked lists resources that are found by their names alone.
func linked(list func(*page.Request) ([]ui.Value, error)) func(*page.Request) ([]Resource, error) {
	return func(r *page.Request) (found []Resource, _ error) {
		links, err := list(r)
		for _, l := range links {
			found = append(found, Resource{ID: l.Text, URL: l.URL})
		}
		return found, err
	}
}

// named lists parameters or secrets, whose page is at path.
func named(r *page.Request, action string, in map[string]any, path string) ([]Resource, error) {
	return paginate(func(token string) (found []Resource, next string, err error) {
		var out struct {
			Parameters, SecretList []struct {
				Name, ARN, Description string
				Tags                   []tagform.Tag
			}
			NextToken string
		}
		if token != "" {
			in["NextToken"] = token
		}
		err = r.JSON(action, in, &out)
		for _, x := range append(out.Parameters, out.SecretList...) {
			found = append(found, Resource{ID: x.Name, URL: page.URL(path, "name", x.Name),
				Texts: append(tagTexts(x.Tags), x.Description, x.ARN)})
		}
		return found, out.NextToken, err
	})
}

func parameterTags(r *page.Request, name string) ([]string, error) {
	var out struct{ TagList []tagform.Tag }
	err := r.JSON("ssm:ListTagsForResource", map[string]string{"ResourceType": "Parameter", "ResourceId": name}, &out)
	return tagTexts(out.TagList), err
}

func keys(r *page.Request) (found []Resource, err error) {
	all, err := kms.Keys(r)
	for _, k := range all {
		link := k.Link()
		found = append(found, Resource{ID: k.ID, Name: link.Text, URL: link.URL, Texts: append(k.Aliases, k.ARN)})
	}
	return found, err
}

func keyTags(r *page.Request, id string) ([]string, error) {
	tags, err := kms.Tags(r, id)
	return tagTexts(tags), err
}
