package check

import (
	"go/types"
	"regexp"
	"strings"
	"testing"
)

// needNoCode matches "Action Member" where every value asks for what eucad does anyway.
var needNoCode = regexp.MustCompile(`^(` + strings.Join([]string{
	// Nothing is hidden from these lists.
	`Describe\w+ (IncludeManagedResources|IncludeUnsupportedInRegion|AllRegions|AllAvailabilityZones)`,
	// There is only one kind of address, ID, console output, detachment and interface.
	`AllocateAddress Domain`, `\w+IdentityIdFormat PrincipalArn`, `GetConsoleOutput Latest`,
	`DetachNetworkInterface Force`, `ModifySubnetAttribute DisableLniAtDeviceIndex`,
	// Clients send these by themselves: SDKs add the first, and the others come back from a description.
	`CopySnapshot PresignedUrl`, `\w+ IpPermissions.Groups.(PeeringStatus|VpcId|VpcPeeringConnectionId)`,
	`RequestSpotFleet SpotFleetRequestConfig.(ClientToken|(OnDemand)?FulfilledCapacity)`, // the pipeline has the token
	// AWS reserves the first. A transfer has its caller's permissions, and so needs no role.
	`(Run|Start)Instances AdditionalInfo`, `(Import\w+|ExportImage) RoleName`,
	// Remarks, which change no resource.
	`CancelImportTask CancelReason`, `Import\w+ (ClientData|DiskContainer.Description)`,
	`ReportInstanceStatus (Description|StartTime|EndTime)`,
}, "|") + `)$`)

// TestEC2IgnoresNoMember requires each action to use or refuse every member of its request, at any depth.
// Storing a request does not count as using it.
func TestEC2IgnoresNoMember(t *testing.T) {
	t.Parallel()
	c, m := load(t), loadModel(t, "ec2")
	bodies := c.bodies()
	for name, s := range c.actions("api/ec2") {
		r := &reader{code: c, bodies: bodies, seen: map[types.Object]bool{}, reading: &reading{
			read: map[*types.Var]bool{}, refused: map[*types.Var]bool{}, kept: map[*types.Named]bool{}}}
		r.look(s.handler, nil)
		clear(r.kept)
		var g gap
		r.members(m, s.input, "", &g, map[*types.Named]bool{})
		for _, member := range g.ignored {
			if !needNoCode.MatchString(name+" "+member) && !converted.MatchString(member) &&
				!translated.MatchString(name+" "+member) {
				t.Errorf("%s ignores %s: implement it, or refuse it with action.Unsupported", name, member)
			}
		}
	}
}

// converted matches the members that become RunInstances' by their names, or that are refused by reflection.
var converted = regexp.MustCompile(`^(LaunchTemplateData|InstanceRequirements)\.|` +
	`\.Overrides\.(BlockDeviceMapping|IamInstanceProfile|MetadataOptions|InstanceRequirements)\.`)

// translated matches "Action Member" where a Spot Fleet's member becomes an EC2 Fleet's by its name.
var translated = regexp.MustCompile(
	`^\w+SpotFleet\w* (\w+\.)?(LaunchSpecifications|LaunchTemplateConfigs?|SpotMaintenanceStrategies)\.`)

// A member that RunInstances lacks would be dropped silently by the conversion.
func TestEC2ConvertsEveryMember(t *testing.T) {
	t.Parallel()
	m := loadModel(t, "ec2")
	var compare func(from, to, handled string)
	compare = func(from, to, handled string) {
		typeOf := map[string]string{}
		for _, f := range m.Structs[to] {
			typeOf[strings.ToLower(f.Name)] = strings.TrimLeft(f.Type, "[]")
		}
		for _, f := range m.Structs[from] {
			if strings.Contains(" "+handled+" ", " "+f.Name+" ") {
				continue
			}
			if other, ok := typeOf[strings.ToLower(f.Name)]; ok {
				compare(strings.TrimLeft(f.Type, "[]"), other, "")
			} else {
				t.Errorf("%s lacks %s.%s", to, from, f.Name)
			}
		}
	}
	compare("RequestLaunchTemplateData", "RunInstancesInput", "ElasticGpuSpecifications InstanceRequirements")
	compare("FleetLaunchTemplateOverridesRequest", "RunInstancesInput",
		"AvailabilityZone AvailabilityZoneId InstanceRequirements MaxPrice Priority WeightedCapacity")
	compare("SpotMaintenanceStrategies", "FleetSpotMaintenanceStrategiesRequest", "")
	compare("LaunchTemplateOverrides", "FleetLaunchTemplateOverridesRequest", "SpotPrice")
	compare("SpotFleetLaunchSpecification", "RunInstancesInput",
		"AddressingType InstanceRequirements SecurityGroups SpotPrice WeightedCapacity")
}
