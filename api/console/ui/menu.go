package ui

import "strings"

// A Menu is a group of entries in the sidebar. With more than 11, it would not fit a laptop's screen.
type Menu struct {
	Title   string
	Entries []Entry
}

// An Entry stands for the pages at and below its Path.
type Entry struct {
	Label, Path string
	Guide       string // the page of the manual to which their Help link leads
	Permission  string // the IAM action without which the home page does not offer it, or ""
}

// Link leads to the entry's page.
func (e Entry) Link() Value { return Link(e.Label, e.Path) }

var tenantMenus = []Menu{
	{"Compute", []Entry{
		{"Instances", "/instances", "docs/use/instances.md", "ec2:DescribeInstances"},
		{"Images", "/images", "docs/use/images.md", "ec2:DescribeImages"},
		{"Key pairs", "/key-pairs", "docs/use/instances.md", "ec2:DescribeKeyPairs"},
		{"Spot requests", "/spot-requests", "docs/use/spot.md", "ec2:DescribeSpotInstanceRequests"},
		{"Reservations", "/reservations", "docs/use/reservations.md", "ec2:DescribeCapacityReservations"},
		{"Launch templates", "/launch-templates", "docs/use/instances.md#use-a-launch-template",
			"ec2:DescribeLaunchTemplates"},
		{"Auto Scaling", "/auto-scaling-groups", "docs/use/auto-scaling.md", "autoscaling:DescribeAutoScalingGroups"},
		{"Web services", "/web-services", "docs/use/console.md#run-a-web-service", "cloudformation:DescribeStacks"},
		{"Functions", "/functions", "docs/use/functions.md", "lambda:ListFunctions"},
		{"Stacks", "/stacks", "docs/use/cloudformation.md", "cloudformation:DescribeStacks"},
		{"Commands", "/commands", "docs/use/systems-manager.md", "ssm:ListCommands"},
	}},
	{"Storage", []Entry{
		{"Volumes", "/volumes", "docs/use/volumes.md", "ec2:DescribeVolumes"},
		{"Snapshots", "/snapshots", "docs/use/volumes.md", "ec2:DescribeSnapshots"},
		{"Lifecycle policies", "/lifecycle-policies", "docs/use/scheduled-snapshots.md", "dlm:GetLifecyclePolicies"},
		{"Recycle Bin", "/recycle-bin", "docs/use/recycle-bin.md", "ec2:ListSnapshotsInRecycleBin"},
		{"Backups", "/backups", "docs/use/console.md#restore-from-a-backup", "backup:ListRecoveryPointsByBackupVault"},
		{"Buckets", "/buckets", "docs/use/s3.md", "s3:ListAllMyBuckets"},
		{"Databases", "/databases", "docs/use/console.md#run-a-database", "rds:DescribeDBInstances"},
		{"Parameters", "/parameters", "docs/use/secrets.md", "ssm:DescribeParameters"},
		{"Secrets", "/secrets", "docs/use/secrets.md", "secretsmanager:ListSecrets"},
		{"KMS keys", "/kms-keys", "docs/use/secrets.md", "kms:ListKeys"},
	}},
	{"Network", []Entry{
		{"VPCs", "/vpcs", "docs/use/vpc.md", "ec2:DescribeVpcs"},
		{"Security groups", "/security-groups", "docs/use/vpc.md", "ec2:DescribeSecurityGroups"},
		{"Elastic IPs", "/addresses", "docs/use/vpc.md", "ec2:DescribeAddresses"},
		{"Certificates", "/certificates", "docs/use/certificates.md", "acm:ListCertificates"},
		{"Load balancers", "/load-balancers", "docs/use/load-balancers.md", "elasticloadbalancing:DescribeLoadBalancers"},
		{"Target groups", "/target-groups", "docs/use/load-balancers.md", "elasticloadbalancing:DescribeTargetGroups"},
		{"Hosted zones", "/hosted-zones", "docs/use/dns.md", "route53:ListHostedZones"},
		{"Health checks", "/health-checks", "docs/use/dns.md", "route53:ListHealthChecks"},
	}},
	{"Monitoring", []Entry{
		{"Metrics", "/metrics", "docs/use/cloudwatch.md", "cloudwatch:ListMetrics"},
		{"Alarms", "/alarms", "docs/use/cloudwatch.md", "cloudwatch:DescribeAlarms"},
		{"Dashboards", "/dashboards", "docs/use/cloudwatch.md", "cloudwatch:ListDashboards"},
		{"Log groups", "/log-groups", "docs/use/logs.md", "logs:DescribeLogGroups"},
		{"Event history", "/event-history", "docs/use/cloudtrail.md", "cloudtrail:LookupEvents"},
	}},
	{"Messaging", []Entry{
		{"Queues", "/queues", "docs/use/queues.md", "sqs:ListQueues"},
		{"Topics", "/topics", "docs/use/notifications.md", "sns:ListTopics"},
		{"Event rules", "/event-rules", "docs/use/events.md", "events:ListRules"},
	}},
	{"Account", []Entry{
		{"Users", "/users", "docs/use/iam.md", "iam:ListUsers"},
		{"Groups", "/groups", "docs/use/iam.md", "iam:ListGroups"},
		{"Roles", "/roles", "docs/use/iam.md", "iam:ListRoles"},
		{"Policies", "/policies", "docs/use/iam.md", "iam:ListPolicies"},
		{"Quotas", "/quotas", "docs/reference/quotas.md", "servicequotas:ListServiceQuotas"},
		{"Usage and cost", "/usage", "docs/operate/usage.md", "ce:GetCostAndUsage"},
		{"Your login", "/account", "docs/use/clients.md", ""},
	}},
}

var operatorMenus = append(tenantMenus[:len(tenantMenus):len(tenantMenus)], Menu{"Operator", []Entry{
	{"Overview", "/operator", "docs/operate/monitoring.md", ""},
	{"Nodes", "/operator/nodes", "docs/operate/maintenance.md", ""},
	{"All instances", "/operator/instances", "docs/operate/monitoring.md", ""},
	{"Findings", "/operator/findings", "docs/operate/troubleshooting.md", ""},
	{"Tasks", "/operator/tasks", "docs/operate/monitoring.md", ""},
	{"Accounts", "/operator/accounts", "docs/operate/accounts.md", ""},
	{"Site networks", "/operator/site-networks", "docs/install/site-networks.md", ""},
	{"Audit trail", "/operator/audit", "docs/operate/audit.md", ""},
	{"Usage by account", "/operator/usage", "docs/operate/usage.md", ""},
	{"Service levels", "/operator/service-levels", "docs/operate/usage.md#service-levels", ""},
}})

// Menus returns the viewer's sidebar.
func (v *Viewer) Menus() []Menu {
	if v.Operator {
		return operatorMenus
	}
	return tenantMenus
}

// ManualPath is where the files of the manual are served.
const ManualPath = "/manual"

// A Place is the entry that a page belongs to.
type Place struct {
	Entry
	Menu string // its title, or "" if the entry is in none
}

// PlaceOf returns the place of the page at a path.
func PlaceOf(path string) Place {
	within := func(parent string) bool { return path == parent || strings.HasPrefix(path, parent+"/") }
	switch {
	case within(ManualPath):
		return Place{Entry: Entry{Path: ManualPath, Guide: "docs/README.md"}}
	case within("/subnets"), within("/network-acls"): // they are listed by their VPC
		path = "/vpcs"
	}
	place := Place{Entry: Entry{Guide: "docs/use/console.md"}}
	for _, menu := range operatorMenus {
		for _, e := range menu.Entries {
			if within(e.Path) && len(e.Path) > len(place.Path) {
				place = Place{e, menu.Title}
			}
		}
	}
	return place
}

// Place returns the place of the frame's page.
func (f *Frame) Place() Place { return PlaceOf(f.Path) }

// Help returns the URL of the guide to the frame's page.
func (f *Frame) Help() string { return ManualPath + "/" + f.Place().Guide }
