package access

import (
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"eucad/api/catalog"
	"eucad/api/service/servicetest"
	"eucad/api/tagging/wire"
	"eucad/roles/sim"
)

func (f *fixture) taggingRequests() (all []request) {
	key := `"ResourceARNList": ["` + f.values["KeyId"] + `"]`
	for action, body := range map[string]string{"GetResources": "", "GetTagKeys": "", "GetTagValues": `"Key": "note"`,
		"TagResources": key + `, "Tags": {"a": "b"}`, "UntagResources": key + `, "TagKeys": ["note"]`} {
		all = append(all, request{"tagging:" + action, func(c *servicetest.Client) *servicetest.Response {
			return c.JSON("tagging:"+action, "{"+body+"}")
		}})
	}
	return all
}

const noFailures = `{"FailedResourcesMap":{}}`

func tagResource(c *servicetest.Client, resource, pairs string) *servicetest.Response {
	return c.JSON("tagging:TagResources", `{"ResourceARNList": ["`+resource+`"], "Tags": {`+pairs+`}}`)
}

func untagResource(c *servicetest.Client, resource, key string) *servicetest.Response {
	return c.JSON("tagging:UntagResources", `{"ResourceARNList": ["`+resource+`"], "TagKeys": ["`+key+`"]}`)
}

// wantResources reads all pages of GetResources, and returns their number.
func wantResources(t *testing.T, c *servicetest.Client, members string, want ...string) (pages int) {
	t.Helper()
	var got []string
	for token := ""; pages == 0 || token != ""; pages++ {
		var out wire.GetResourcesOutput
		c.JSON("tagging:GetResources", `{`+members+`, "PaginationToken": "`+token+`"}`).Decode(&out)
		for _, r := range out.ResourceTagMappingList {
			got = append(got, *r.ResourceARN)
		}
		token = *out.PaginationToken
	}
	if slices.Sort(got); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		t.Errorf("GetResources with %s = %q, want %q", members, got, want)
	}
	return pages
}

// taggableARNs returns a resource of each type, with the ARN that its own service reports.
func (f *fixture) taggableARNs() []string {
	root, v := f.Root, f.values
	own := func(service, resource string) string {
		return "arn:aws:" + service + ":test-1:" + root.Account + ":" + resource
	}
	certificate := newTestCertificate(f.Site, "site", 2200, nil)
	listener := v["ListenerArn"]
	return []string{
		own("ec2", "instance/"+v["InstanceId"]), own("ec2", "vpc/"+v["VpcId"]), "arn:aws:ec2:test-1::image/" + v["ImageId"],
		root.Query("ec2:CreatePlacementGroup", "GroupName", "near", "Strategy", "cluster").OK().Field("groupArn"),
		root.Query("autoscaling:DescribeAutoScalingGroups").OK().Field("AutoScalingGroupARN"),
		root.Query("cloudformation:CreateStack", "StackName", "tagged", "Parameters.member.1.ParameterKey", "P",
			"Parameters.member.1.ParameterValue", "v", "TemplateBody", `{"Parameters": {"P": {"Type": "String"}},
			"Resources": {"H": {"Type": "AWS::CloudFormation::WaitConditionHandle"}}}`).OK().Field("StackId"),
		root.Query("cloudwatch:DescribeAlarms").OK().Field("AlarmArn"),
		root.Query("cloudwatch:ListDashboards").OK().Field("DashboardArn"),
		own("dlm", "policy/"+root.REST("dlm", http.MethodGet, "/policies", "").OK().Field("PolicyId")),
		own("rbin", "rule/"+v["RetentionRuleId"]), own("elasticloadbalancing", "loadbalancer/target"),
		own("lambda", "function:target"), v["MappingArn"],
		own("ssm", "document/target"), own("ssm", "association/"+v["ExecutionId"]),
		v["LoadBalancerArn"], v["TargetGroupArn"], listener, v["RuleArn"],
		strings.Replace(listener, ":listener/", ":listener-rule/", 1) + "/" + path.Base(listener),
		root.Query("elbv2:CreateLoadBalancer", "Name", "net", "Type", "network", "Scheme", "internal",
			"Subnets.1", v["SubnetId"]).OK().Field("LoadBalancerArn"),
		own("events", "event-bus/default"), own("events", "event-bus/target"), own("events", "rule/target"),
		v["PolicySourceArn"], v["RoleArn"], v["PolicyArn"], "arn:aws:iam::" + root.Account + ":instance-profile/target",
		root.Query("iam:CreateVirtualMFADevice", "VirtualMFADeviceName", "phone").OK().Field("SerialNumber"),
		root.Query("iam:CreateOpenIDConnectProvider", "Url", "https://id.invalid/a", "ThumbprintList.member.1",
			strings.Repeat("a", 40)).OK().Field("OpenIDConnectProviderArn"),
		root.Query("iam:UploadServerCertificate", "ServerCertificateName", "site", "Path", "/web/",
			"CertificateBody", certificate.body, "PrivateKey", certificate.key).OK().Field("Arn"),
		"arn:aws:route53:::" + root.REST("route53", http.MethodGet, "/2013-04-01/hostedzone", "").OK().Field("Id")[1:],
		"arn:aws:route53:::healthcheck/" + root.REST("route53", http.MethodGet, "/2013-04-01/healthcheck", "").Field("Id"),
		root.JSON("logs:DescribeLogGroups", "{}").OK().Field("logGroupArn"),
		root.Query("sns:ListTopics").OK().Field("TopicArn"),
		v["SourceArn"], v["KeyId"], v["CertificateArn"], v["SecretId"], own("ssm", "parameter/target"), "arn:aws:s3:::target",
	}
}

func TestTaggingEveryType(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, func(*sim.Options) {})
		all := append(f.rdsARNs(), f.taggableARNs()...)
		tagger := f.Root.AddUser("tagger", servicetest.Policy(`"Effect": "Allow", "Action": "tag:*", "Resource": "*"`))
		each := func(do func(resource string)) {
			time.Sleep(10 * time.Second) // for the stack's update
			for _, resource := range all {
				do(resource)
			}
		}
		const filter = `"ResourcesPerPage": 1, "TagFilters": [{"Key": "team"}]`
		each(func(resource string) {
			tagResource(tagger, resource, `"team": "a"`).OK("not authorized")
			if !strings.Contains(resource, ":image/") { // it is public, so others can have their own tags on it
				tagResource(f.Other, resource, `"team": "a"`).OK("ErrorCode")
			}
		})
		wantResources(t, tagger, filter)
		each(func(resource string) {
			pairs := `"team": "a", "blank": ""`
			if strings.Contains(resource, ":stack/") { // its tags need values
				pairs = `"team": "a", "blank": "-"`
			}
			tagResource(f.Root, resource, pairs).OK(noFailures)
		})
		each(func(resource string) {
			untagResource(tagger, resource, "team").OK("not authorized")
			wantResources(t, tagger, `"ResourceARNList": ["`+resource+`"]`, resource)
		})
		wantResources(t, tagger, filter, all...)
		wantResources(t, f.Other, filter)
		for _, s := range f.FrontEnd().Services() {
			for _, taggable := range s.Taggables {
				for _, name := range taggable.Types { // a new type needs a resource in taggableARNs
					tagger.JSON("tagging:GetResources", fmt.Sprintf(`{%s, "ResourceTypeFilters": ["%s:%s"]}`, filter,
						catalog.IAMPrefix(s.Name), name)).OK("ResourceARN")
				}
			}
		}
		each(func(resource string) { untagResource(f.Root, resource, "team").OK(noFailures) })
		wantResources(t, tagger, filter)
		wantResources(t, tagger, `"TagFilters": [{"Key": "blank", "Values": ["", "-"]}]`, all...)
		each(func(resource string) { untagResource(f.Root, resource, "blank").OK(noFailures) })
		wantResources(t, tagger, `"TagFilters": [{"Key": "blank"}]`)
	})
}

func TestTaggingFiltersAndPages(t *testing.T) {
	t.Parallel()
	root := servicetest.New(t).Root
	var keys []string
	var many string
	for i := range 46 {
		many += fmt.Sprintf(`"k%02d": "v", `, i)
	}
	for i := range 23 { // their tags fill more than one of EC2's batches
		id := root.Query("ec2:CreateKeyPair", "KeyName", fmt.Sprint(i), "KeyType", "ed25519").OK().Field("keyPairId")
		keys = append(keys, "arn:aws:ec2:test-1:"+root.Account+":key-pair/"+id)
		tagResource(root, keys[i], fmt.Sprintf(`%s"n": "%d"`, many, i)).OK(noFailures)
	}
	root.JSON("sqs:CreateQueue", `{"QueueName": "untagged"}`).OK()
	root.JSON("sqs:CreateQueue", `{"QueueName": "q", "tags": {"n": "1", "k00": "w"}}`).OK()
	queue := "arn:aws:sqs:test-1:" + root.Account + ":q"
	for members, want := range map[string][]string{
		`"TagFilters": [{"Key": "n"}, {"Key": "k00", "Values": ["v"]}]`:       keys,
		`"TagFilters": [{"Key": "n", "Values": ["1", "2"]}]`:                  {keys[1], keys[2], queue},
		`"ResourceTypeFilters": ["sqs", "ec2:key", "lambda:function"]`:        {queue},
		`"IncludeComplianceDetails": true, "ExcludeCompliantResources": true`: nil,
	} {
		wantResources(t, root, members, want...)
	}
	if pages := wantResources(t, root, `"ResourceTypeFilters": ["ec2"], "TagsPerPage": 100`, keys...); pages != 12 {
		t.Errorf("got %d pages, want 12 with two resources each", pages)
	}
	root.JSON("tagging:GetTagKeys", "{}").OK(`"TagKeys":["k00","k01",`, `"k45","n"]`)
	root.JSON("tagging:GetTagValues", `{"Key": "k00"}`).OK(`"TagValues":["v","w"]`)

	const invalid = "InvalidParameterException"
	for _, members := range []string{`"ResourcesPerPage": 101`, `"PaginationToken": "x"`, `"TagFilters": [{}]`,
		`"ExcludeCompliantResources": true`, `"ResourceARNList": ["q"]`,
		`"ResourceARNList": ["` + queue + `"], "ResourceTypeFilters": ["sqs"]`} {
		root.JSON("tagging:GetResources", "{"+members+"}").Fails(invalid)
	}
	tagResource(root, queue, `"aws:cloudformation:stack-name": "s"`).Fails(invalid, "reserved")
	untagResource(root, queue, "AWS:cloudformation:stack-name").Fails(invalid, "reserved")
	for _, wrong := range []string{queue + "-missing", strings.Replace(keys[0], "test-1", "test-2", 1),
		strings.Replace(keys[0], "key-pair", "volume", 1), "arn:aws:lambda:::function:f", "arn:aws:s3:::missing"} {
		tagResource(root, wrong+`", "`+keys[3], `"last": "`+wrong+`"`).OK(`"` + wrong + `":{"ErrorCode"`)
		wantResources(t, root, `"TagFilters": [{"Key": "last", "Values": ["`+wrong+`"]}]`, keys[3])
	}
}

// Listings come from indexes, which must notice each way in which a tag can disappear.
func TestTaggingFollowsDeletions(t *testing.T) {
	t.Parallel()
	s := servicetest.New(t)
	var images []string
	for _, name := range []string{"deleted", "recycled"} {
		image, _, err := s.AddImage(t.Context(), s.Root.Account, name, 1)
		s.Must(err)
		images = append(images, image.ID)
		s.Root.Query("ec2:ModifyImageAttribute", "ImageId", image.ID, "LaunchPermission.Add.1.UserId", s.Other.Account).OK()
		for _, c := range []*servicetest.Client{s.Root, s.Other} {
			c.Query("ec2:CreateTags", "ResourceId.1", image.ID, "Tag.1.Key", name).OK()
		}
	}
	wantKeys := func(own, other string) {
		t.Helper()
		s.Root.JSON("tagging:GetTagKeys", "{}").OK(`"TagKeys":[` + own + `]`)
		s.Other.JSON("tagging:GetTagKeys", "{}").OK(`"TagKeys":[` + other + `]`)
	}
	wantKeys(`"deleted","recycled"`, `"deleted","recycled"`)
	s.Root.Query("ec2:DeregisterImage", "ImageId", images[0]).OK()
	wantKeys(`"recycled"`, `"recycled"`)
	s.Root.REST("rbin", http.MethodPost, "/rules", retentionRule("images")).OK()
	s.Root.Query("ec2:DeregisterImage", "ImageId", images[1]).OK()
	wantKeys(`"note"`, `"recycled"`)
	s.Root.Query("ec2:RestoreImageFromRecycleBin", "ImageId", images[1]).OK()
	wantKeys(`"note","recycled"`, `"recycled"`)
}
