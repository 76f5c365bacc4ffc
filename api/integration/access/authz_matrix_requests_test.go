package access

import (
	"cmp"
	"encoding/json"
	"net/http"
	"os"
	"strconv"
	"strings"
	"testing"

	"eucad/api/service"
	"eucad/api/service/servicetest"
	"eucad/roles/config"
	"eucad/roles/sim"
	"eucad/store/cloud"
)

// marker is in the tags, descriptions and contents of the fixture, and in no request of the matrix.
const marker = "confidential"

const publicKey = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"

// A fixture is an account with resources, and the value by which each parameter names one of them.
type fixture struct {
	*servicetest.Site
	values map[string]string
}

func newFixture(t *testing.T, change func(*sim.Options)) *fixture {
	f := &fixture{Site: servicetest.New(t, change), values: map[string]string{}}
	root := f.Root
	_, err := f.AddHosts(t.Context(), sim.HostOptions{Node: sim.Node("node", "test-1a",
		cloud.Capacity{CPUs: 8, MemoryMiB: 8192, DiskGiB: 100}, config.Default().Overcommit)})
	f.Must(err)
	image, _, err := f.AddImage(t.Context(), root.Account, "image", 1)
	f.Must(err)
	f.values["ImageId"] = image.ID
	create := func(parameter, action string, parameters ...string) string {
		id := root.Query("ec2:"+action, parameters...).OK().Field(strings.ToLower(parameter[:1]) + parameter[1:])
		root.Query("ec2:CreateTags", "ResourceId.1", id, "Tag.1.Key", "note", "Tag.1.Value", marker).OK()
		f.values[parameter] = id
		return id
	}
	vpc := create("VpcId", "CreateVpc", "CidrBlock", "10.0.0.0/16")
	subnet := create("SubnetId", "CreateSubnet", "VpcId", vpc, "CidrBlock", "10.0.0.0/24")
	create("GroupId", "CreateSecurityGroup", "VpcId", vpc, "GroupName", "group", "GroupDescription", marker)
	create("RouteTableId", "CreateRouteTable", "VpcId", vpc)
	create("NetworkAclId", "CreateNetworkAcl", "VpcId", vpc)
	create("InternetGatewayId", "CreateInternetGateway")
	create("NetworkInterfaceId", "CreateNetworkInterface", "SubnetId", subnet)
	create("KeyPairId", "CreateKeyPair", "KeyName", "key", "KeyType", "ed25519")
	create("LaunchTemplateId", "CreateLaunchTemplate", "LaunchTemplateName", "template", "VersionDescription", marker,
		"LaunchTemplateData.ImageId", image.ID, "LaunchTemplateData.InstanceType", "t2.nano")
	create("VolumeId", "CreateVolume", "AvailabilityZone", "test-1a", "Size", "1")
	f.values["ResourceId"] = create("InstanceId", "RunInstances", "ImageId", image.ID, "InstanceType", "t2.nano",
		"MinCount", "1", "MaxCount", "1")
	f.values["SnapshotId"] = root.REST("ebs", http.MethodPost, "/snapshots",
		`{"VolumeSize": 1, "Description": "`+marker+`"}`).OK().Field("SnapshotId")

	document := servicetest.Policy(`"Sid": "` + marker + `", "Effect": "Allow", "Action": "s3:GetObject", "Resource": "*"`)
	tags := []string{"Tags.member.1.Key", "note", "Tags.member.1.Value", marker}
	user := root.Query("iam:CreateUser", append(tags, "UserName", "target")...).OK().Field("Arn")
	root.Query("iam:CreateGroup", "GroupName", "target").OK()
	f.values["Arn"] = root.Query("iam:CreateInstanceProfile", append(tags, "InstanceProfileName", "target")...).OK().
		Field("Arn")
	root.Query("iam:PutUserPolicy", "UserName", "target", "PolicyName", "target", "PolicyDocument", document).OK()
	key := root.JSON("kms:CreateKey", `{"Description": "`+marker+`"}`).OK().Field("Arn")
	root.JSON("kms:CreateAlias", `{"AliasName": "alias/target", "TargetKeyId": "`+key+`"}`).OK()
	f.values["CertificateArn"] = root.JSON("acm:RequestCertificate",
		`{"DomainName": "target.example", "Tags": [{"Key": "note", "Value": "`+marker+`"}]}`).OK().Field("CertificateArn")
	root.JSON("ssm:PutParameter", `{"Name": "/target", "Type": "String", "Value": "`+marker+`"}`).OK()
	f.values["SecretId"] = root.JSON("secretsmanager:CreateSecret", `{"Name": "target", "SecretString": "`+marker+
		`", "Description": "`+marker+`", "ClientRequestToken": "`+strings.Repeat("1", 32)+`"}`).OK().Field("ARN")
	root.JSON("events:CreateEventBus", `{"Name": "target", "Description": "`+marker+`"}`).OK()
	root.JSON("events:PutRule", `{"Name": "target", "EventPattern": "{\"source\": [\"`+marker+`\"]}"}`).OK()
	f.addRoute53()
	f.addMessaging()
	root.Query("elb:CreateLoadBalancer", append(tags, "LoadBalancerName", "target", "Scheme", "internal",
		"Subnets.1", subnet, "Listeners.1.Protocol", "HTTP", "Listeners.1.LoadBalancerPort", "1",
		"Listeners.1.InstancePort", "1")...).OK()
	f.addLogGroup()
	f.addCloudWatch()
	root.REST("s3", http.MethodPut, "/target", "").OK()
	root.REST("s3", http.MethodPut, "/target/key", marker).OK()
	for names, value := range map[string]string{
		"UserName RoleName InstanceProfileName PolicyName": "target", "PolicySourceArn": user, "KeyId": key,
		"RoleArn":     f.addRole("target", marker),
		"PolicyArn":   root.Query("iam:CreatePolicy", "PolicyName", "target", "PolicyDocument", document).OK().Field("Arn"),
		"AccessKeyId": root.Query("iam:CreateAccessKey", "UserName", "target").OK().Field("AccessKeyId"),
		"CiphertextBlob": root.JSON("kms:Encrypt", `{"KeyId": "`+key+`", "Plaintext": "AAAA"}`).OK().
			Field("CiphertextBlob"),
	} {
		for name := range strings.FieldsSeq(names) {
			f.values[name] = value
		}
	}
	f.addLoadBalancer(tags)
	f.addDatabases()
	f.addGroup()
	f.addLifecyclePolicy()
	f.addRetentionRule()
	f.addFunction()
	f.addAssociation()
	f.addStack()
	return f
}

// addLoadBalancer adds an Application Load Balancer with a listener and a rule, and a target group.
func (f *fixture) addLoadBalancer(tags []string) {
	create := func(resource string, parameters ...string) string {
		name := resource + "Arn"
		f.values[name] = f.Root.Query("elbv2:Create"+resource, append(parameters, tags...)...).OK().Field(name)
		return f.values[name]
	}
	lb := create("LoadBalancer", "Name", "web", "Scheme", "internal", "Subnets.1", f.values["SubnetId"])
	group := create("TargetGroup", "Name", "web", "VpcId", f.values["VpcId"], "Protocol", "HTTP", "Port", "80",
		"HealthCheckPath", "/"+marker)
	listener := create("Listener", "LoadBalancerArn", lb, "Protocol", "HTTP", "Port", "80",
		"DefaultActions.1.Type", "forward", "DefaultActions.1.TargetGroupArn", group)
	create("Rule", "ListenerArn", listener, "Priority", "2", "Conditions.1.Field", "path-pattern",
		"Conditions.1.Values.1", marker, "Actions.1.Type", "forward", "Actions.1.TargetGroupArn", group)
	f.values["ResourceArns"] = lb
}

// addRole adds a role that may do everything and that the account may assume, and returns its ARN.
func (f *fixture) addRole(name, description string) string {
	arn := f.Root.Query("iam:CreateRole", "RoleName", name, "Description", description, "AssumeRolePolicyDocument",
		servicetest.Policy(`"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"AWS": "`+f.Root.Account+`"}`)).
		OK().Field("Arn")
	f.Root.Query("iam:PutRolePolicy", "RoleName", name, "PolicyName", "all", "PolicyDocument",
		servicetest.Policy(`"Effect": "Allow", "Action": "*", "Resource": "*"`)).OK()
	return arn
}

// A request is one row of the matrix.
type request struct {
	name string
	send func(*servicetest.Client) *servicetest.Response
}

// requests returns a request for each action of a service.
func (f *fixture) requests(s service.Service) (all []request) {
	name := s.ID
	switch name {
	case "s3":
		return f.s3Requests()
	case "route53":
		return f.route53Requests()
	case "sns":
		f = f.forSNS()
	case "ssm":
		f = f.forSSM()
	case "cloudwatch":
		f = f.forCloudWatch()
	case "rds":
		f = f.forRDS()
	case "lambda":
		return f.lambdaRequests(s)
	case "rbin":
		return f.rbinRequests()
	case "tagging":
		return f.taggingRequests()
	case "dlm":
		return f.dlmRequests()
	case "ebs":
		return f.ebsRequests()
	}
	var m model
	text, err := os.ReadFile("../../../scripts/genwire/model/" + name + ".json")
	f.Must(cmp.Or(err, json.Unmarshal(text, &m)))
	if name == "cloudformation" {
		return f.stackRequests(s, &m)
	}
	for _, action := range s.Served() {
		if s.Protocol == "json" && name != "cloudwatch" { // it also speaks Query
			members := f.members(&m, action+"Input")
			if name == "events" && members["ResourceARN"] != nil {
				members["ResourceARN"] = "arn:aws:events:test-1:" + f.Root.Account + ":rule/target"
			}
			body, _ := json.Marshal(members)
			all = append(all, request{name + ":" + action, func(c *servicetest.Client) *servicetest.Response {
				return c.JSON(name+":"+action, string(body))
			}})
			continue
		}
		parameters := f.parameters(&m, action+"Input", "")
		if name == "autoscaling" {
			parameters = f.forAutoScaling(action).parameters(&m, action+"Input", "")
		}
		if action == "SetRulePriorities" { // the model does not require a rule
			parameters = append(parameters, "RulePriorities.1.RuleArn", f.values["RuleArn"])
		}
		if name+":"+action == "elb:ModifyLoadBalancerAttributes" { // all its attributes are optional structures
			parameters = append(parameters, "LoadBalancerAttributes.CrossZoneLoadBalancing.Enabled", "true")
		}
		if strings.HasPrefix(action, "Modify") && strings.HasSuffix(action, "ParameterGroup") { // it requires no name
			parameters = append(parameters, "Parameters.1.ParameterName", "wait_timeout")
		}
		if action == "CreateFleet" { // the model does not say that it requires a template
			parameters = append(parameters, "LaunchTemplateConfigs.1.LaunchTemplateSpecification.LaunchTemplateName",
				"template", "LaunchTemplateConfigs.1.LaunchTemplateSpecification.Version", "1",
				"TargetCapacitySpecification.DefaultTargetCapacityType", "on-demand")
		}
		all = append(all, request{name + ":" + action, func(c *servicetest.Client) *servicetest.Response {
			return c.Query(name+":"+action, parameters...)
		}})
	}
	return all
}

// A model is what scripts/genwire knows of an API.
type model struct{ Structs map[string][]member }

type member struct {
	Type, In string
	Must     bool
	Traits   map[string]string
}

// samples are valid values of required members that name no resource of the fixture.
var samples = map[string]string{
	"PermissionsBoundary": "arn:aws:iam::aws:policy/ReadOnlyAccess", "ActionNames": "s3:GetObject",
	"AliasName": "alias/target", "Name": "target", "Names": "/target", "Path": "/", "ResourceType": "Parameter",
	"ServiceCode": "ec2", "QuotaCode": "L-1216C47A", "SSHPublicKey": publicKey, "Start": "2030-01-01", "End": "2030-01-02",
	"AuthenticationCode1": "123456", "AuthenticationCode2": "123456", "VersionId": "v1",
	"DeletionTaskId": "task/aws-service-role/a/b/c",
}

// sample returns a value that passes validation, which comes before authorization, or "" for a structure.
func (m member) sample() string {
	element, isList := strings.CutPrefix(m.Type, "[]")
	prefix := ""
	if isList {
		prefix = "item."
	}
	if element != "string" {
		return map[string]string{"int": cmp.Or(strings.TrimPrefix(m.Traits["min"], "0"), "1"), "bool": "true", "float": "1",
			"blob": "AAAA", "time": "2030-01-01T00:00:00Z"}[element]
	}
	choice, _, _ := strings.Cut(m.Traits[prefix+"enum"], ",")
	length, _ := strconv.Atoi(m.Traits[prefix+"min"])
	return cmp.Or(samples[m.In], choice, "target"+strings.Repeat("a", max(length-6, 0)))
}

// parameters returns those that a request must have, and those that can name one of the fixture's resources.
func (f *fixture) parameters(m *model, structure, prefix string) (pairs []string) {
	for _, member := range m.Structs[structure] {
		value, known := f.values[member.In]
		if !member.Must && (!known || prefix != "") {
			continue
		}
		name := prefix + member.In
		element, isList := strings.CutPrefix(member.Type, "[]")
		if isList {
			name += ".1"
		}
		if member.sample() != "" {
			pairs = append(pairs, name, cmp.Or(value, member.sample()))
			continue
		}
		inner := f.parameters(m, element, name+".")
		for _, optional := range m.Structs[element] { // a structure without members would count as absent
			if inner == nil && optional.sample() != "" {
				inner = []string{name + "." + optional.In, cmp.Or(f.values[optional.In], optional.sample())}
			}
		}
		pairs = append(pairs, inner...)
	}
	return pairs
}

// members is parameters for a JSON API.
func (f *fixture) members(m *model, structure string) map[string]any {
	key := f.values["KeyId"]
	values := map[string]any{"TargetKeyId": key, "DestinationKeyId": key, "NumberOfBytes": 16, "GrantId": "target",
		"GranteePrincipal": f.values["RoleArn"], "RetiringPrincipal": f.values["RoleArn"], "ResourceId": "/target",
		"Overwrite": true, "PolicyName": "default", "SecretIdList": f.values["SecretId"], "SecretString": marker,
		"ClientRequestToken": strings.Repeat("2", 32)}
	body := map[string]any{}
	for _, member := range m.Structs[structure] {
		element, isList := strings.CutPrefix(member.Type, "[]")
		value := values[member.In]
		switch {
		case value != nil:
		case f.values[member.In] != "" && structure != "PutParameterInput":
			value = f.values[member.In]
		case !member.Must:
			continue
		case element == "map[string]":
			value = map[string]string{"target": "target"}
		case member.sample() == "":
			value = f.members(m, element)
		case element == "string" || element == "blob":
			value = member.sample()
		default:
			value = json.RawMessage(member.sample())
		}
		if body[member.In] = value; isList {
			body[member.In] = []any{value}
		}
	}
	return body
}

func rest(service, method, path, body string, headers ...string) request {
	return request{service + ":" + method + " " + path, func(c *servicetest.Client) *servicetest.Response {
		return c.REST(service, method, path, body, headers...)
	}}
}

func (f *fixture) ebsRequests() []request {
	id := f.values["SnapshotId"]
	return []request{
		rest("ebs", http.MethodPost, "/snapshots", `{"VolumeSize": 1, "ParentSnapshotId": "`+id+`"}`),
		rest("ebs", http.MethodPut, "/snapshots/"+id+"/blocks/0", "x", "X-Amz-Checksum", "AAAA",
			"X-Amz-Checksum-Algorithm", "SHA256", "X-Amz-Data-Length", "1"),
		rest("ebs", http.MethodPost, "/snapshots/completion/"+id, "", "X-Amz-Changedblockscount", "0"),
		rest("ebs", http.MethodGet, "/snapshots/"+id+"/blocks", ""),
		rest("ebs", http.MethodGet, "/snapshots/"+id+"/blocks/0?blockToken=AAAA", ""),
		rest("ebs", http.MethodGet, "/snapshots/"+id+"/changedblocks", ""),
	}
}

// s3Requests returns every combination of method, target and subresource. Many of them are no operation.
func (f *fixture) s3Requests() []request {
	all := []request{
		rest("s3", http.MethodGet, "/", ""),
		rest("s3", http.MethodGet, "/target?list-type=2", ""),
		rest("s3", http.MethodPut, "/target/copy", "", "X-Amz-Copy-Source", "/target/key"),
		rest("s3", http.MethodPut, "/target/copy?partNumber=1&uploadId=", "", "X-Amz-Copy-Source", "/target/key"),
		rest("s3", http.MethodPost, "/target?delete=", "<Delete><Object><Key>key</Key></Object></Delete>"),
	}
	subresources := strings.Fields(`abac accelerate acl analytics attributes cors encryption intelligent-tiering inventory
		legal-hold lifecycle location logging metrics notification object-lock ownershipControls policy policyStatus
		publicAccessBlock replication requestPayment restore retention tagging uploadId uploads versioning versions website`)
	for method := range strings.FieldsSeq("GET HEAD PUT POST DELETE") {
		for _, path := range []string{"/target", "/target/key"} {
			all = append(all, rest("s3", method, path, ""))
			for _, name := range subresources {
				if method != http.MethodHead {
					all = append(all, rest("s3", method, path+"?"+name+"=", ""))
				}
			}
		}
		for _, path := range []string{"tags/arn%3Aaws%3As3%3A%3A%3Atarget", "configuration/publicAccessBlock"} {
			all = append(all, rest("s3", method, "/v20180820/"+path, "", "X-Amz-Account-Id", f.Root.Account))
		}
	}
	return all
}
