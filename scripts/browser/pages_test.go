package browser

import (
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"eucad/api/console/consoletest"
	"eucad/api/service/servicetest"
	"eucad/scripts/tier"
)

// TestEveryPage inspects one page of each kind that links and bulk actions lead to. Every name, tag,
// description and value that can be hostile is. A slow run adds the dark theme and screenshots.
func TestEveryPage(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.fill()
	seen := map[string]bool{}
	s.Open(s.Link("").ResolveReference(&url.URL{Path: "/login"}).String())
	s.crawl(seen, "/login", "/login", "/login/link")
	s.login(s.Root.Account)
	s.crawl(seen, "/", "/", "/instances", "/search", "/search?q=hostile")
	// With this in place earlier, the crawl would visit its parts instead of the hostile ones.
	s.createService("site", consoletest.Hostile)
	s.crawl(seen, "/web-services/", s.Path())
	s.login("")
	s.Inspect("empty")
	s.crawl(seen, "/operator", "/operator")
	s.crawl(seen, "/images/", "/images/pull", "/images/upload")

	for _, want := range []string{"instances-_-serial", "instances-_-screen", "instances-terminate+id", "vpcs-_",
		"load-balancers-classic+name", "load-balancers-add-rule+name", "target-groups-register+name",
		"auto-scaling-groups-refresh+name", "alarms-detail+name", "dashboards-edit+name",
		"spot-requests-_", "reservations-_", "usage", "operator-nodes-_-drain", "operator-audit-_+time",
		"users-_", "users-_-delete", "roles-_", "groups-_", "kms-keys-_", "kms-keys-_-grants-revoke+grant",
		"hosted-zones-_-records-edit+name+set+type", "health-checks-_-edit", "functions-upload+name",
		"databases-restore+name", "databases-choose+client",
		"secrets-policy+name", "operator-instances-_-migrate", "operator-instances-_-output",
		"instances-_-role", "instances-_-rollback", "instances-launch+like", "buckets-_-empty",
		"stacks-update+name", "stacks-execute+name", "stacks-drift+name", "web-services-release+name"} {
		if !seen[want] {
			t.Errorf("the crawl has missed %s; it has seen %v", want, slices.Sorted(maps.Keys(seen)))
		}
	}
}

// links is a script that returns where the page's links and bulk actions lead.
const links = `[...document.querySelectorAll("a[href^='/']:not([download])")].map(a => a.getAttribute("href")).concat(
	[...document.querySelectorAll("#bulk [formaction]:not([formmethod])")].flatMap(button => {
		const url = new URL(button.formAction), row = document.querySelector("input[form=bulk]");
		url.search = new URLSearchParams([...new FormData(button.form), ["id", row?.value]]);
		return row ? [url.pathname + url.search] : [];
	}))`

// crawl inspects the pages below prefix that can be reached from those in queue.
func (s *site) crawl(seen map[string]bool, prefix string, queue ...string) {
	for ; len(queue) > 0; queue = queue[1:] {
		kind := kindOf(queue[0])
		if seen[kind] || !strings.HasPrefix(queue[0], prefix) || slices.Contains(downloads, kind) {
			continue
		}
		seen[kind] = true
		s.Open(queue[0])
		s.Until(`document.querySelector("#stream")?.dataset.state !== "waiting"`)
		if tier.Full() {
			s.Inspect(kind)
		} else {
			s.Check()
		}
		queue = append(queue, Eval[[]string](s.Browser, links)...)
	}
}

// downloads are the kinds of links that lead to files, and not to pages.
var downloads = []string{"buckets-_-content+key", "functions-download+name"}

var routeWord = regexp.MustCompile(`^[_~]?[a-z-]+$`)

// kindOf returns a name for the pages that differ from a URL only in their resource or their view of a list.
func kindOf(link string) string {
	path, query, _ := strings.Cut(link, "?")
	switch {
	case path == "/":
		return "home"
	case strings.HasPrefix(path, "/manual"): // TestManual inspects more of it
		return "manual"
	}
	parts := strings.Split(path[1:], "/")
	for i, part := range parts {
		if !routeWord.MatchString(part) {
			parts[i] = "_"
		}
	}
	kind := strings.Join(parts, "-")
	parameters, _ := url.ParseQuery(query)
	for _, name := range slices.Sorted(maps.Keys(parameters)) {
		if name != "sort" && name != "page" && name != "range" && !strings.HasPrefix(path, "/usage") {
			kind += "+" + name
		}
	}
	return kind
}

// fill gives the account of Root one resource of each kind.
func (s *site) fill() {
	const hostile = consoletest.Hostile
	c := s.Root
	create := func(idField, action string, parameters ...string) string {
		s.t.Helper()
		id := c.Query("ec2:"+action, parameters...).OK().Field(idField)
		c.Query("ec2:CreateTags", "ResourceId.1", id, "Tag.1.Key", "Name", "Tag.1.Value", hostile,
			"Tag.2.Key", hostile, "Tag.2.Value", "javascript:alert(1)").OK()
		return id
	}
	c.Query("ec2:EnableSerialConsoleAccess").OK()
	create("keyPairId", "CreateKeyPair", "KeyName", hostile, "KeyType", "ed25519")
	vpc := create("vpcId", "DescribeVpcs")
	subnet := create("subnetId", "DescribeSubnets", "Filter.1.Name", "availability-zone", "Filter.1.Value.1", "test-1a")
	create("imageId", "DescribeImages")
	create("routeTableId", "DescribeRouteTables")
	create("internetGatewayId", "DescribeInternetGateways")
	group := create("groupId", "CreateSecurityGroup", "GroupName", "web", "GroupDescription", "{{.}} & more", "VpcId", vpc)
	create("groupId", "AuthorizeSecurityGroupIngress", "GroupId", group, "IpProtocol", "tcp", "FromPort", "22",
		"ToPort", "22", "CidrIp", "0.0.0.0/0")
	create("spotInstanceRequestId", "RequestSpotInstances", "LaunchSpecification.ImageId", s.image,
		"LaunchSpecification.InstanceType", "t3.nano")
	create("capacityReservationId", "CreateCapacityReservation", "InstanceType", "t3.small", "InstanceCount", "2",
		"InstancePlatform", "Linux/UNIX", "AvailabilityZone", "test-1a")
	s.await(c, "fulfilled", "ec2:DescribeSpotInstanceRequests")
	instance := s.launch(c, hostile, "t3.micro", "KeyName", hostile, "SubnetId", subnet, "SecurityGroupId.1", group)
	create("instanceId", "DescribeInstances", "InstanceId.1", instance)
	c.Query("ec2:AssociateAddress", "AllocationId", create("allocationId", "AllocateAddress"), "InstanceId", instance).OK()
	create("allocationId", "AllocateAddress")
	s.fillBalancers(vpc, instance)
	s.fillMonitoring()
	s.fillCommands(vpc, instance)
	var volume string
	for range 2 {
		volume = create("volumeId", "CreateVolume", "AvailabilityZone", "test-1a", "Size", "20")
		s.await(c, ">available<", "ec2:DescribeVolumes", "VolumeId.1", volume)
	}
	c.Query("ec2:AttachVolume", "VolumeId", volume, "InstanceId", instance, "Device", "/dev/sdf").OK()
	snapshot := create("snapshotId", "CreateSnapshot", "VolumeId", volume, "Description", hostile)
	s.await(c, ">completed<", "ec2:DescribeSnapshots", "SnapshotId.1", snapshot)
	c.Query("ec2:ModifySnapshotAttribute", "SnapshotId", snapshot, "Attribute", "createVolumePermission",
		"OperationType", "add", "UserId.1", s.Other.Account).OK()

	c.REST("s3", http.MethodPut, "/bucket1", "").OK()
	for _, key := range []string{"index.html", "folder/a", "%22%3E%3Chostile%20onclick%3Dalert%281%29%3E"} {
		c.REST("s3", http.MethodPut, "/bucket1/"+key, hostile, "Content-Type", "text/html", "X-Amz-Meta-Note", hostile).OK()
	}
	parameter, err := json.Marshal(map[string]string{"Name": "/app/Greeting", "Type": "String",
		"Value": "<hostile><script>alert(1)</script>", "Description": hostile})
	s.Must(err)
	c.JSON("ssm:PutParameter", string(parameter)).OK()
	secret, err := json.Marshal(map[string]any{"Name": "app/Database", "SecretString": hostile, "Description": hostile,
		"ClientRequestToken": strings.Repeat("1", 32), "Tags": []any{map[string]string{"Key": "team", "Value": "blue"}}})
	s.Must(err)
	c.JSON("secretsmanager:CreateSecret", string(secret)).OK()
	c.REST("dlm", http.MethodPost, "/policies", `{"Description": "Nightly", "State": "DISABLED", "Tags": {"team": "blue"},
		"ExecutionRoleArn": "arn:aws:iam::`+c.Account+`:role/Web", "PolicyDetails": {"ResourceTypes": ["VOLUME"],
		"TargetTags": [{"Key": "backup", "Value": "<hostile>"}],
		"Schedules": [{"CreateRule": {"Interval": 24}, "RetainRule": {"Count": 7}}]}}`).OK()
	c.REST("rbin", http.MethodPost, "/rules", `{"Description": "<hostile>", "ResourceType": "EC2_IMAGE",
		"RetentionPeriod": {"RetentionPeriodUnit": "DAYS", "RetentionPeriodValue": 7}}`).OK()
	deleted, _, err := s.AddImage(context.Background(), c.Account, "deleted", 1)
	s.Must(err)
	c.Query("ec2:CreateTags", "ResourceId.1", deleted.ID, "Tag.1.Key", "Name", "Tag.1.Value", hostile).OK()
	c.Query("ec2:DeregisterImage", "ImageId", deleted.ID).OK()
	c.Query("sqs:CreateQueue", "QueueName", "orders").OK()
	orders := c.Query("sns:CreateTopic", "Name", "orders").OK().Field("TopicArn")
	c.Query("sns:Subscribe", "TopicArn", orders, "Protocol", "sqs",
		"Endpoint", strings.Replace(orders, ":sns:", ":sqs:", 1)).OK()
	c.JSON("acm:RequestCertificate", `{"DomainName": "*.example.com", "Tags": [{"Key": "team", "Value": "blue"}]}`).OK()
	c.JSON("events:PutRule", `{"Name": "ec2", "EventPattern": "{\"source\": [\"aws.ec2\"]}", "State": "DISABLED"}`).OK()
	c.JSON("events:PutTargets",
		`{"Rule": "ec2", "Targets": [{"Id": "1", "Arn": "arn:aws:sqs:test-1:`+c.Account+`:events"}]}`).OK()
	fillDNS(c)
	fillLogs(c)
	s.fillFunctions()
	s.fillDatabases()
	s.fillSiteNetworks(vpc)
	s.fillStack()

	key, err := json.Marshal(map[string]any{"Description": hostile,
		"Tags": []any{map[string]string{"TagKey": "team", "TagValue": "blue"}}})
	s.Must(err)
	keyID := c.JSON("kms:CreateKey", string(key)).OK().Field("KeyId")
	c.JSON("kms:CreateAlias", `{"AliasName": "alias/app", "TargetKeyId": "`+keyID+`"}`).OK()
	c.JSON("kms:CreateGrant", `{"KeyId": "`+keyID+`", "GranteePrincipal": "arn:aws:iam::`+s.Other.Account+`:root",
		"Operations": ["Decrypt"], "Constraints": {"EncryptionContextEquals": {"app": "<hostile>"}}}`).OK()

	document := servicetest.Policy(`"Effect": "Allow", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::b/<hostile>"`)
	c.AddUser("Ann", document)
	policy := c.Query("iam:CreatePolicy", "PolicyName", "ReadFiles", "PolicyDocument", document,
		"Description", hostile).OK().Field("Arn")
	c.Query("iam:AttachUserPolicy", "UserName", "Ann", "PolicyArn", policy).OK()
	c.Query("iam:CreateGroup", "GroupName", "Staff", "Path", "/<hostile>/").OK()
	c.Query("iam:AddUserToGroup", "GroupName", "Staff", "UserName", "Ann").OK()
	c.Query("iam:CreateRole", "RoleName", "Web", "Description", hostile, "AssumeRolePolicyDocument",
		servicetest.Policy(`"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"Service": "ec2.amazonaws.com"}`)).OK()
}
