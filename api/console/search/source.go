package search

import (
	"slices"
	"strings"

	"eucad/api/console/cache"
	"eucad/api/console/iam/entity"
	"eucad/api/console/messaging"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/ec2/instance/summary"
	"eucad/api/ec2/wire"
	iam "eucad/api/iam/wire"
)

// sources returns every type of resource that an account can have, in the order of the results.
func sources() []Source {
	// The other tables are those whose rows add to a resource's members without a change of its own row.
	ec2 := func(kind string, in any, id, name, table, filter string, others ...string) Source {
		s := listing{service: "ec2", in: in, id: id, name: name, table: table, filter: filter}.
			source(kind, slices.Contains([]string{"image", "snapshot", "peering", "prefix_list"}, table))
		s.Watch.Uses = others
		return s
	}
	entities := func(k entity.Kind, in any) listing {
		return listing{service: "iam", in: in, id: string(k) + "Name", table: "iam_entity", row: string(k) + "Id",
			url: func(name string) string { return k.Named(name).URL("") }}
	}
	pageless := func(in any, id, table, row string) listing {
		return listing{service: "iam", in: in, id: id, table: table, row: row, url: func(string) string { return "" }}
	}
	policies := listing{service: "iam", in: iam.ListPoliciesInput{Scope: new("Local")}, id: "Arn", name: "PolicyName",
		table: "iam_policy", row: "PolicyId", url: func(arn string) string { return entity.PolicyLink(arn).URL }}
	of := func(kind, permission string, list lister, tagType string, tables ...string) Source {
		return Source{Type: kind, permission: permission, List: list, tagType: tagType, Watch: cache.Tables(tables...)}
	}
	return []Source{
		{Type: "Instance", permission: "ec2:DescribeInstances", scan: scanInstances},
		ec2("Image", wire.DescribeImagesInput{}, "ImageId", "Name", "image", "image-id"),
		ec2("Key pair", wire.DescribeKeyPairsInput{}, "KeyPairId", "KeyName", "key_pair", "key-pair-id"),
		ec2("Launch template", wire.DescribeLaunchTemplatesInput{}, "LaunchTemplateId", "LaunchTemplateName",
			"launch_template", ""),
		ec2("Placement group", wire.DescribePlacementGroupsInput{}, "GroupId", "GroupName", "placement_group", ""),
		ec2("Spot request", wire.DescribeSpotInstanceRequestsInput{}, "SpotInstanceRequestId", "", "spot_request",
			"spot-instance-request-id"),
		ec2("Fleet", wire.DescribeFleetsInput{}, "FleetId", "", "fleet", ""),
		ec2("Spot Fleet", wire.DescribeSpotFleetRequestsInput{}, "SpotFleetRequestId", "", "fleet", ""),
		ec2("Reservation", wire.DescribeCapacityReservationsInput{}, "CapacityReservationId", "", "capacity_reservation",
			""),
		hosts(),
		of("Function", "lambda:ListFunctions", functions, "lambda:function", "lambda_function"),
		ec2("Volume", wire.DescribeVolumesInput{}, "VolumeId", "", "volume", "volume-id"),
		ec2("Snapshot", wire.DescribeSnapshotsInput{}, "SnapshotId", "", "snapshot", "snapshot-id"),
		{Type: "Bucket", permission: "s3:ListAllMyBuckets", List: buckets, tagType: "s3:bucket",
			Watch: cache.Watch{Buckets: true}},
		of("Database", "rds:DescribeDBInstances", databases, "", "rds_instance", "rds_database"),
		of("Database cluster", "rds:DescribeDBClusters", databaseClusters, "", "rds_cluster", "rds_database"),
		of("Database snapshot", "rds:DescribeDBSnapshots", databaseSnapshots, "", "rds_snapshot"),
		of("Cluster snapshot", "rds:DescribeDBClusterSnapshots", clusterSnapshots, "", "rds_snapshot"),
		of("Parameter", "ssm:DescribeParameters", parameters, "ssm:parameter", "ssm_parameter"),
		of("Secret", "secretsmanager:ListSecrets", secrets, "", "secretsmanager_secret"),
		of("Log group", "logs:DescribeLogGroups", logGroups, "logs:log-group", "logs_group"),
		of("Queue", "sqs:ListQueues", linked("sqs", messaging.Queues), "sqs:queue", "sqs_queue"),
		of("Topic", "sns:ListTopics", linked("sns", messaging.Topics), "sns:topic", "sns_topic"),
		of("Event rule", "events:ListRules", rules, "events:rule", "events_rule", "events_bus"),
		of("Event bus", "events:ListEventBuses", buses, "events:event-bus", "events_bus"),
		of("Document", "ssm:ListDocuments", commandDocuments, "ssm:document", "ssm_document"),
		of("Association", "ssm:ListAssociations", associations, "ssm:association", "ssm_association"),
		of("Lifecycle policy", "dlm:GetLifecyclePolicies", lifecyclePolicies, "dlm:policy", "dlm_policy"),
		of("Retention rule", "rbin:ListRules", retentionRules, "rbin:rule", "rbin_rule"),
		of("KMS key", "kms:ListKeys", keys, "kms:key", "kms_key", "kms_alias"),
		of("Certificate", "acm:ListCertificates", certificates, "acm:certificate", "acm_certificate"),
		ec2("VPC", wire.DescribeVpcsInput{}, "VpcId", "", "vpc", "vpc-id"),
		ec2("Subnet", wire.DescribeSubnetsInput{}, "SubnetId", "", "subnet", "subnet-id"),
		ec2("Security group", wire.DescribeSecurityGroupsInput{}, "GroupId", "GroupName", "security_group", "group-id"),
		ec2("Elastic IP", wire.DescribeAddressesInput{}, "AllocationId", "PublicIp", "address", "allocation-id",
			"interface"),
		ec2("Network interface", wire.DescribeNetworkInterfacesInput{}, "NetworkInterfaceId", "", "interface",
			"network-interface-id"),
		ec2("Route table", wire.DescribeRouteTablesInput{}, "RouteTableId", "", "route_table", "route-table-id",
			"subnet", "interface", "gateway", "egress_gateway", "nat_gateway", "peering"),
		ec2("Network ACL", wire.DescribeNetworkAclsInput{}, "NetworkAclId", "", "acl", "network-acl-id"),
		ec2("Internet gateway", wire.DescribeInternetGatewaysInput{}, "InternetGatewayId", "", "gateway",
			"internet-gateway-id"),
		ec2("Egress-only gateway", wire.DescribeEgressOnlyInternetGatewaysInput{}, "EgressOnlyInternetGatewayId", "",
			"egress_gateway", ""),
		ec2("NAT gateway", wire.DescribeNatGatewaysInput{}, "NatGatewayId", "", "nat_gateway", "nat-gateway-id",
			"interface"),
		ec2("VPC endpoint", wire.DescribeVpcEndpointsInput{}, "VpcEndpointId", "", "vpc_endpoint", "vpc-endpoint-id"),
		ec2("VPC peering", wire.DescribeVpcPeeringConnectionsInput{}, "VpcPeeringConnectionId", "", "peering",
			"vpc-peering-connection-id",
			"vpc"),
		ec2("DHCP options", wire.DescribeDhcpOptionsInput{}, "DhcpOptionsId", "", "dhcp_options", "dhcp-options-id"),
		ec2("Prefix list", wire.DescribeManagedPrefixListsInput{}, "PrefixListId", "PrefixListName", "prefix_list",
			"prefix-list-id"),
		ec2("Flow log", wire.DescribeFlowLogsInput{}, "FlowLogId", "", "flow_log", "flow-log-id"),
		of("Load balancer", "elasticloadbalancing:DescribeLoadBalancers", loadBalancers,
			"elasticloadbalancing:loadbalancer", "elb_load_balancer"),
		of("Target group", "elasticloadbalancing:DescribeTargetGroups", targetGroups,
			"elasticloadbalancing:targetgroup", "elb_target_group"),
		of("Auto Scaling group", "autoscaling:DescribeAutoScalingGroups", scalingGroups, "", "autoscaling_group"),
		of("Stack", "cloudformation:DescribeStacks", stacks, "", "cloudformation_stack"),
		of("Alarm", "cloudwatch:DescribeAlarms", alarms, "cloudwatch:alarm", "cloudwatch_alarm"),
		of("Dashboard", "cloudwatch:ListDashboards", dashboards, "cloudwatch:dashboard", "cloudwatch_dashboard"),
		of("Hosted zone", "route53:ListHostedZones", hostedZones, "route53:hostedzone", "route53_zone"),
		of("DNS record", "route53:ListResourceRecordSets", records, "", "route53_record"),
		of("Health check", "route53:ListHealthChecks", healthChecks, "route53:healthcheck", "route53_health_check"),
		entities(entity.User, iam.ListUsersInput{}).tagged("User", "iam:user"),
		entities(entity.Group, iam.ListGroupsInput{}).source("Group", false),
		entities(entity.Role, iam.ListRolesInput{}).tagged("Role", "iam:role"),
		policies.tagged("Policy", "iam:policy"),
		pageless(iam.ListInstanceProfilesInput{}, "InstanceProfileName", "iam_entity", "InstanceProfileId").
			tagged("Instance profile", "iam:instance-profile"),
		pageless(iam.ListOpenIDConnectProvidersInput{}, "Arn", "iam_oidc_provider", "").
			tagged("OIDC provider", "iam:oidc-provider"),
		pageless(iam.ListServerCertificatesInput{}, "ServerCertificateName", "iam_server_certificate",
			"ServerCertificateId").
			tagged("Server certificate", "iam:server-certificate"),
		pageless(iam.ListVirtualMFADevicesInput{}, "SerialNumber", "iam_mfa_device", "").tagged("MFA device", "iam:mfa"),
	}
}

type lister = func(*page.Request) ([]Resource, error)

// hosts are listed again when an instance changes, because they name their instances.
func hosts() Source {
	l := listing{service: "ec2", in: wire.DescribeHostsInput{}, id: "HostId"}
	return Source{Type: "Dedicated Host", permission: l.action(), Watch: cache.Tables("dedicated_host", "instance"),
		List: func(r *page.Request) ([]Resource, error) { return l.list(r, nil) }}
}

// items is collection for the pages of one action.
func items[In, Out any](r *page.Request, kind, table string, in *In, read func(*Out) []Resource) ([]Resource, error) {
	return collection(r, kind, table, func() ([]Resource, error) {
		return page.OrMore(r.First(maxListed, new(*in), read)) // the pager changes its input, and this can run twice
	})
}

// scanInstances needs no documents, because EC2 keeps summaries of an account's instances.
func scanInstances(r *page.Request, s *search, source *Source) error {
	answer, err := r.Call[summary.Answer](&wire.DescribeInstancesInput{})
	if err != nil {
		return err
	}
	for _, i := range (*answer).Summaries() {
		if s.query.Matches(i.Text) {
			s.add(source, i.ID, i.SortName, func() *Resource {
				return &Resource{ID: i.ID, Name: i.Name, URL: ui.Resource(i.ID).URL, Texts: strings.Split(i.Text, "\n")}
			})
		}
	}
	return nil
}

// linked lists a service's resources whose ARNs end in their names, and are the IDs of their rows.
func linked(service string, list func(*page.Request) ([]ui.Value, error)) lister {
	return func(r *page.Request) (found []Resource, _ error) {
		links, err := list(r)
		for _, l := range links {
			arn := r.ARN(service, l.Text)
			found = append(found, Resource{ID: l.Text, URL: l.URL, arn: arn, row: arn})
		}
		return found, err
	}
}

// collection is page.Items for a listing that no other page keeps.
func collection(r *page.Request, kind, table string, list func() ([]Resource, error)) ([]Resource, error) {
	return page.Items(r, page.Collection[Resource]{Name: "to search: " + kind, Table: table,
		Key:  func(x *Resource) (id, order string) { return x.key(), strings.ToLower(strings.TrimPrefix(x.ID, "/")) },
		List: func([]string) ([]Resource, error) { return list() }})
}
