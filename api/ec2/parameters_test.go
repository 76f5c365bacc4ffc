package ec2_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// The checks of this file hold for every action. TestScripts runs them on the first request of each
// action that a script has succeed: just before it, they send that request with one parameter changed.

// A member is a parameter in genwire's model of the API.
type member struct {
	Type, In string
	Long     bool
	Enum     []string
}

var apiModel = sync.OnceValue(func() (m struct{ Structs map[string][]member }) {
	b, err := os.ReadFile("../../scripts/genwire/model/ec2.json")
	if err == nil {
		err = json.Unmarshal(b, &m)
	}
	if err != nil {
		panic(err)
	}
	return m
})

// parameters returns the scalar parameters of a structure by their full names. Lists have one element.
func parameters(structure, prefix string) map[string]member {
	all := map[string]member{}
	for _, m := range apiModel().Structs[structure] {
		name := prefix + m.In
		for strings.HasPrefix(m.Type, "[]") {
			m.Type, name = m.Type[2:], name+".1"
		}
		if _, nested := apiModel().Structs[m.Type]; nested {
			maps.Copy(all, parameters(m.Type, name+"."))
		} else if m.In != "" {
			all[name] = m
		}
	}
	return all
}

// firstSuccess has, by action, the first block of a script in which it succeeds.
var firstSuccess = sync.OnceValue(func() map[string]string {
	first := map[string]string{}
	files, _ := filepath.Glob("testdata/*.txt") // TestScripts reports errors
	for _, file := range files {
		text, _ := os.ReadFile(file)
		for block := range strings.SplitSeq(strings.TrimSpace(string(text)), "\n\n") {
			name := askedFor.FindStringSubmatch(block)
			if name != nil && first[name[1]] == "" && !failed.MatchString(block) {
				first[name[1]] = filepath.Base(file) + block
			}
		}
	}
	return first
})

var (
	failed    = regexp.MustCompile(`(?m)^----\n[45]|unsuccessful|<code>Invalid`)
	errorCode = regexp.MustCompile(`<Code>([^<]*)<`)
	validID   = regexp.MustCompile(`^([a-z-]+)-[0-9a-f]{17}$`)
)

// A probe sends variants of a valid request.
type probe struct {
	*site
	who, action string
	valid       url.Values
	params      map[string]member
}

// checkParameters runs the checks if a block of a script is the first success of its action.
func (c *site) checkParameters(block, who, form string) {
	valid, err := url.ParseQuery(c.randomText(form))
	action := valid.Get("Action")
	if err != nil || *update || firstSuccess()[action] != c.scriptName+block {
		return
	}
	p := probe{c, who, action, valid, parameters(action+"Input", "")}
	rev, heard := c.db().Rev(), c.heard
	c.heard = nil // thousands of refusals would keep botocore busy
	defer func() { c.heard = heard }()
	p.dryRun()
	for _, name := range slices.Sorted(maps.Keys(p.params)) {
		p.number(name)
		p.enum(name)
		p.id(name)
	}
	p.description()
	p.tags()
	p.pages()
	if c.db().Rev() != rev {
		c.t.Errorf("%s changes something in a dry run or a refused request", action)
	}
}

// accepted is what send returns for a request that succeeds, or would.
const accepted = "accepted"

func (p probe) has(name string) bool { _, ok := p.params[name]; return ok }

// send returns the error code of the request with other values, given as name, value, ….
func (p probe) send(changes ...string) string {
	form := maps.Clone(p.valid)
	form.Del("ClientToken")
	if p.has("DryRun") {
		form.Set("DryRun", "true")
	}
	for pair := range slices.Chunk(changes, 2) {
		form.Set(pair[0], pair[1])
	}
	status, body := p.call(p.who, form.Encode())
	code := errorCode.FindStringSubmatch(body)
	switch {
	case status == http.StatusOK, code[1] == "DryRunOperation":
		return accepted
	case strings.HasPrefix(code[1], "Internal"):
		p.t.Errorf("%s with %.200q: %s", p.action, changes, body)
	}
	return code[1]
}

// want checks the result of send. With "refused" any error will do.
func (p probe) want(want string, changes ...string) {
	if got := p.send(changes...); got != want && (want != "refused" || got == accepted) {
		p.t.Errorf("%s with %.100q: %s, want %s", p.action, changes[:min(len(changes), 6)], got, want)
	}
}

// harmless reports whether a request that is accepted leaves the cloud as it is.
func (p probe) harmless() bool { return p.has("DryRun") || strings.HasPrefix(p.action, "Describe") }

func (p probe) dryRun() {
	if !p.has("DryRun") {
		p.want("UnknownParameter", "DryRun", "true")
		return
	}
	p.want(accepted)
}

// number checks that a number must fit its type, and that no extreme causes an internal error.
func (p probe) number(name string) {
	var outside, extremes []string
	switch m := p.params[name]; {
	case m.Long:
		outside, extremes = []string{"9223372036854775808"}, []string{"9223372036854775807", "-1"}
	case m.Type == "int":
		outside, extremes = []string{"2147483648", "-2147483649"}, []string{"2147483647", "-2147483648", "0"}
	case m.Type == "float":
		outside, extremes = []string{"Infinity", "NaN", "1e999"}, []string{"1.7e308"}
	}
	for _, v := range outside {
		if got := p.send(name, v); got != "InvalidParameterValue" && got != "MissingParameter" {
			p.t.Errorf("%s with %s=%s: %s, want InvalidParameterValue", p.action, name, v, got)
		}
	}
	for _, v := range extremes {
		if p.harmless() {
			p.send(name, v)
		}
	}
}

// uncheckedEnums are not looked at, at least beside the other parameters of the scripted request.
var uncheckedEnums = []string{
	"AllocateAddress Domain", // EC2 accepts any value

	// The request has NoDevice, which overrides Ebs. images_make.txt checks a mapping without it.
	"CreateImage BlockDeviceMapping.1.Ebs.VolumeType",

	// Operators name their own GPUs, which AWS may not have.
	"GetInstanceTypesFromInstanceRequirements InstanceRequirements.AcceleratorManufacturer.1",
	"GetInstanceTypesFromInstanceRequirements InstanceRequirements.AcceleratorName.1",
}

// enum checks that a value outside of a parameter's list is refused. What a launch template says is
// checked when it is launched.
func (p probe) enum(name string) {
	if p.params[name].Enum != nil && !strings.HasPrefix(name, "LaunchTemplateData.") &&
		!slices.Contains(uncheckedEnums, p.action+" "+name) {
		p.want("refused", name, "no-such-value")
	}
}

// answersPerItem are actions that succeed, and list the ids that they could not use.
var answersPerItem = []string{"CreateFlowLogs", "DeleteFlowLogs", "DeleteVpcEndpoints",
	"ModifyInstanceCreditSpecification"}

// id checks that a malformed id is refused.
func (p probe) id(name string) {
	id := validID.FindStringSubmatch(p.valid.Get(name))
	if id != nil && !strings.HasPrefix(name, "LaunchTemplateData.") && !strings.HasPrefix(name, "Filter.") &&
		!slices.Contains(answersPerItem, p.action) {
		p.want("refused", name, id[1]+"-malformed")
	}
}

// description checks EC2's limit of 255 characters.
func (p probe) description() {
	unlimited := []string{"CreateSubnetCidrReservation", "ImportImage", "ImportSnapshot",
		"ReportInstanceStatus"}
	for _, name := range []string{"Description", "GroupDescription", "VersionDescription"} {
		if p.has(name) && !slices.Contains(unlimited, p.action) {
			p.want(accepted, name, strings.Repeat("d", 255))
			p.want("refused", name, strings.Repeat("d", 256))
		}
	}
}

// taggedOnCreation has the resource types that actions take in TagSpecification.
var taggedOnCreation = map[string]string{
	"CreateLocalGatewayRouteTableVpcAssociation": "local-gateway-route-table-vpc-association",

	"AllocateHosts": "dedicated-host", "CreateFleet": "fleet instance volume network-interface",
	"AllocateAddress": "elastic-ip", "AuthorizeSecurityGroupEgress": "security-group-rule",
	"AuthorizeSecurityGroupIngress": "security-group-rule", "CopyImage": "image snapshot", "CopySnapshot": "snapshot",
	"CreateDhcpOptions": "dhcp-options", "CreateEgressOnlyInternetGateway": "egress-only-internet-gateway",
	"CreateFlowLogs": "vpc-flow-log", "CreateImage": "image snapshot", "CreateInternetGateway": "internet-gateway",
	"CreateKeyPair": "key-pair", "CreateLaunchTemplate": "launch-template", "CreateManagedPrefixList": "prefix-list",
	"CreateNatGateway": "natgateway", "CreateNetworkAcl": "network-acl", "CreateNetworkInterface": "network-interface",
	"CreatePlacementGroup": "placement-group", "CreateReplaceRootVolumeTask": "replace-root-volume-task",
	"CreateRouteTable": "route-table", "CreateSecurityGroup": "security-group", "CreateSnapshot": "snapshot",
	"CreateSnapshots": "snapshot", "CreateSubnet": "subnet", "CreateSubnetCidrReservation": "subnet-cidr-reservation",
	"CreateVolume": "volume", "CreateVpc": "vpc", "CreateVpcEndpoint": "vpc-endpoint",
	"CreateVpcPeeringConnection": "vpc-peering-connection", "ExportImage": "export-image-task",
	"ImportImage": "import-image-task", "ImportKeyPair": "key-pair", "ImportSnapshot": "import-snapshot-task",
	"PurchaseCapacityBlock": "capacity-reservation",
	"RegisterImage":         "image", "RequestSpotInstances": "spot-instances-request",
	"RunInstances": "instance volume network-interface",
}

// tags checks the resource types of TagSpecification, and EC2's limits on tags.
func (p probe) tags() {
	const spec = "TagSpecification.1."
	if !p.has(spec + "ResourceType") {
		return
	}
	if taggedOnCreation[p.action] == "" {
		p.t.Errorf("taggedOnCreation lacks %s", p.action)
	}
	p.valid = maps.Clone(p.valid)
	maps.DeleteFunc(p.valid, func(name string, _ []string) bool {
		return strings.HasPrefix(name, "TagSpecification.") || strings.HasPrefix(name, "CopyTags")
	})
	tags := func(kind string, n int, key, value string) []string {
		form := []string{spec + "ResourceType", kind}
		for i := range n {
			tag := fmt.Sprint(spec, "Tag.", i+1)
			form = append(form, tag+".Key", fmt.Sprintf("%s%02d", key, i), tag+".Value", value)
		}
		return form
	}
	p.want("InvalidParameterValue", tags("vpn-gateway", 1, "k", "v")...)
	for kind := range strings.FieldsSeq(taggedOnCreation[p.action]) {
		if p.harmless() {
			p.want(accepted, tags(kind, 1, strings.Repeat("é", 126), strings.Repeat("é", 256))...)
			p.want(accepted, tags(kind, 50, "k", "")...)
		}
		p.want("TagLimitExceeded", tags(kind, 51, "k", "")...)
		p.want("InvalidParameterValue", tags(kind, 1, strings.Repeat("k", 127), "v")...)
		p.want("InvalidParameterValue", tags(kind, 1, "k", strings.Repeat("v", 257))...)
		p.want("InvalidParameterValue", tags(kind, 1, "aws:", "v")...)
	}
}

// pagesOfOne are the actions whose MaxResults may be 1. That of all others may be 5.
var pagesOfOne = []string{"DescribeAddressesAttribute", "DescribeExportImageTasks", "DescribeLaunchTemplateVersions",
	"DescribeLaunchTemplates", "DescribeManagedPrefixLists", "DescribeReplaceRootVolumeTasks",
	"GetManagedPrefixListEntries"}

// pages checks MaxResults and NextToken.
func (p probe) pages() {
	if !p.has("MaxResults") {
		return
	}
	p.valid = maps.Clone(p.valid)
	maps.DeleteFunc(p.valid, func(name string, _ []string) bool { // ids exclude MaxResults
		return strings.HasSuffix(strings.TrimRight(name, "0123456789"), "Id.") || strings.HasPrefix(name, "InstanceType.")
	})
	smallest := "5"
	if slices.Contains(pagesOfOne, p.action) {
		smallest = "1"
	}
	p.want(accepted, "MaxResults", smallest)
	p.want(accepted, "MaxResults", "50")
	p.want("InvalidParameterValue", "MaxResults", "-1")
	p.want("refused", "MaxResults", "5", "NextToken", "no-such-token")
}
