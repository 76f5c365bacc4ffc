package access

import (
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"eucad/api/protocol"
	"eucad/api/service/empty"
	"eucad/api/service/servicetest"
)

func TestEmptyListings(t *testing.T) {
	t.Parallel()
	s := servicetest.New(t)
	nobody := s.Root.AddUser("nobody")
	table, err := os.ReadFile("../../service/empty/listings.txt")
	s.Must(err)
	lines := len(regexp.MustCompile(`(?m)^\w`).FindAll(table, -1))
	lines -= strings.Count(string(table), "s3control:") // api/s3 tests these
	for _, svc := range s.FrontEnd().Services() {
		for _, action := range slices.Compact(slices.Sorted(slices.Values(append(svc.Served(), svc.Known...)))) {
			listing, ok := empty.Find(svc.ID, action)
			if !ok {
				continue
			}
			lines--
			name := svc.ID + ":" + action
			call := func(c *servicetest.Client) *servicetest.Response {
				if i := slices.IndexFunc(svc.Routes, func(r protocol.Route) bool { return r.Action == action }); i >= 0 {
					return c.REST(svc.Name, svc.Routes[i].Method, svc.Routes[i].Path, "")
				} else if svc.Protocol == "json" {
					return c.JSON(name, "{}")
				}
				return c.Query(name)
			}
			switch _, served := svc.Actions[action]; {
			case served != strings.Contains(string(table), name+" -"):
				t.Errorf("%s has a handler: %t; correct or remove its line in listings.txt", name, served)
			case listing.Parent != "" && svc.Parent == nil:
				t.Errorf("%s needs Service.Parent", name)
			case !served && listing.Parent == "":
				call(s.Root).OK()
				if got := call(nobody); !strings.Contains(got.Body, "not authorized") {
					t.Errorf("%s by a user without rights = %s", name, got.Body)
				}
			}
		}
	}
	if lines != 0 {
		t.Errorf("%d lines of listings.txt are repeated, or name no action of AWS", lines)
	}

	user := s.Root.AddUser("reader", servicetest.Policy(
		`"Effect": "Allow", "Action": "logs:Describe*", "Resource": "arn:aws:logs:*:*:log-group:app*"`,
		`"Effect": "Allow", "Action": "ec2:*", "Resource": "*", "Condition": {"StringEquals": {"ec2:Region": "test-1"}}`))
	user.Query("ec2:DescribeTransitGatewayVpcAttachments").OK("<transitGatewayVpcAttachments/>")
	user.Query("ec2:DescribeVpnGateways", "DryRun", "true").Fails("DryRunOperation")
	s.Root.JSON("logs:CreateLogGroup", `{"logGroupName": "app"}`).OK()
	const filters = "logs:DescribeSubscriptionFilters"
	user.JSON(filters, `{"logGroupName": "app"}`).OK(`{"subscriptionFilters":[]}`)
	user.JSON(filters, `{"logGroupName": "app2"}`).Fails("ResourceNotFoundException")
	user.JSON(filters, `{"logGroupName": "other"}`).Fails("AccessDeniedException")
	user.JSON(filters, `{}`).Fails("InvalidParameterException")
	user.JSON(filters, `[`).Fails("SerializationException")
	topic := s.Root.Query("sns:CreateTopic", "Name", "t").OK().Field("TopicArn")
	s.Root.Query("sns:GetDataProtectionPolicy", "ResourceArn", topic).OK()
	s.Other.Query("sns:GetDataProtectionPolicy", "ResourceArn", topic).Fails("AuthorizationError")
	s.Root.REST("route53", http.MethodGet, "/2013-04-01/hostedzone/Z1/authorizevpcassociation", "").
		Fails("NoSuchHostedZone")
}

func TestRefusalsNameAnAlternative(t *testing.T) {
	t.Parallel()
	root := servicetest.New(t).Root
	const unknown, unsupported = "UnknownOperationException", "UnsupportedOperation"
	root.REST("elasticfilesystem", http.MethodGet, "/2015-02-01/file-systems", "").Fails(unknown, "NFS")
	root.REST("ecs", http.MethodPost, "/", "{}", "X-Amz-Target", "ECS.ListClusters").Fails(unknown, "kubernetes.md")
	root.REST("elasticache", http.MethodPost, "/", "Action=CreateCacheCluster").Fails("InvalidAction", "Run the database")
	root.Query("ec2:CreateVpnGateway").Fails(unsupported, "local gateway")
	root.Query("ec2:CreateTransitGateway").Fails(unsupported, "peering")
	root.Query("ec2:CreateRoute", "RouteTableId", root.Query("ec2:DescribeRouteTables").Field("routeTableId"),
		"DestinationCidrBlock", "10.0.0.0/8", "TransitGatewayId", "tgw-01234567").Fails(unsupported, "peering")
}

func TestAdditionsOfLibraries(t *testing.T) {
	t.Parallel()
	s := servicetest.New(t)
	root := s.Root
	const trace = "Root=1-6b36ec80-0123456789abcdef01234567"
	root.JSON("events:PutEvents", `{"Entries": [{"Source": "s", "DetailType": "d", "Detail": "{}",
		"TraceHeader": "`+trace+`"}]}`).OK(`"FailedEntryCount":0`)

	root.JSON("sqs:CreateQueue", `{"QueueName": "q"}`).OK()
	for attributes, want := range map[string]string{
		"": trace, `"AWSTraceHeader": {"DataType": "String", "StringValue": "Root=2"}`: "Root=2",
	} {
		root.REST("sqs", http.MethodPost, "/", `{"QueueUrl": "q", "MessageBody": "m", "MessageSystemAttributes": {`+
			attributes+`}}`, "X-Amz-Target", "AmazonSQS.SendMessage", "X-Amzn-Trace-Id", trace).OK()
		root.JSON("sqs:ReceiveMessage", `{"QueueUrl": "q", "AttributeNames": ["All"]}`).OK(`"AWSTraceHeader":"` + want)
	}
	root.Query("sns:CreateTopic", "Name", "t", "ContentType", "JSON").OK(`{"CreateTopicResult":{"TopicArn":"arn:`)

	root.JSON("logs:CreateLogGroup", `{"logGroupName": "app"}`).OK()
	for _, action := range []string{"logs:DescribeLogGroups", "logs:ListLogGroups"} {
		root.JSON(action, `{"includeLinkedAccounts": true}`).OK(`"app"`)
		root.JSON(action, `{"includeLinkedAccounts": true, "accountIdentifiers": ["`+s.Other.Account+`"]}`).OK("[]")
	}
	root.JSON("cloudwatch:PutMetricData", `{"Namespace": "Shop", "StrictEntityValidation": true,
		"MetricData": [{"MetricName": "Orders", "Value": 1}]}`).OK()
	root.JSON("cloudwatch:ListMetrics", `{"OwningAccount": "`+root.Account+`"}`).OK("Orders")
	root.JSON("cloudwatch:ListMetrics", `{"OwningAccount": "`+s.Other.Account+`"}`).OK(`"Metrics":[]`)

	nic := root.Query("ec2:CreateNetworkInterface", "SubnetId", root.Query("ec2:DescribeSubnets").Field("subnetId")).OK()
	for value, code := range map[string]string{"false": "", "true": "UnsupportedOperation"} {
		root.Query("ec2:ModifyNetworkInterfaceAttribute", "NetworkInterfaceId", nic.Field("networkInterfaceId"),
			"EnaSrdSpecification.EnaSrdEnabled", value).Fails(code)
	}
}
