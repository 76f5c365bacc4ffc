package cloud

import (
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"strings"
	"sync/atomic"
	"time"
)

// An id holds 68 bits. The upper 40 are the milliseconds since idEpoch (they
// last until 2058), the others random: ids that are made together lie together
// in the indexes of the store, where each of a launch's dozen rows would
// otherwise dirty pages of its own. Ids are no secrets.
const idRandomBits = 28

// The upper 44 bits of these are in no other's: hosts name devices by them, for
// which the kernel has 15 bytes. (Chance alone would give two interfaces of one
// millisecond the same with every sixteenth pair.)
const deviceBits = 44

func namesDevice(prefix string) bool { return prefix == "eni" || prefix == "vpc" || prefix == "lgw" }

// The upper 64 bits of the last ids: each id of a process is higher than the one before.
var (
	idEpoch    = time.Date(2024, 1, 1, 0, 0, 0, 0, time.UTC)
	lastID     atomic.Uint64
	lastDevice atomic.Uint64 // of those that name devices
)

// NewID returns a new id as EC2's: the prefix, a dash, 17 hex digits.
func NewID(prefix string) string {
	var b [8]byte
	rand.Read(b[:])
	random := binary.BigEndian.Uint64(b[:])
	const bits = idRandomBits - 4 // the last digit is random, and not in the last ids
	high := uint64(time.Since(idEpoch).Milliseconds())<<bits | random>>(64-bits)
	lastOne, lower := &lastID, 0
	if namesDevice(prefix) {
		lastOne, lower = &lastDevice, 64-deviceBits
	}
	for {
		last := lastOne.Load()
		next := high
		switch {
		case next>>lower > last>>lower:
		case lower > 0: // the next of the upper bits; the lower ones stay random
			next = (last>>lower+1)<<lower | next&(1<<lower-1)
		default: // the same millisecond, or the clock went back
			next = last + 1 + random>>(64-12)
		}
		if lastOne.CompareAndSwap(last, next) {
			return fmt.Sprintf("%s-%016x%x", prefix, next, random&0xf)
		}
	}
}

// kinds tells, for each id prefix, how EC2 speaks of the resource.
var kinds = map[string]struct{ kind, code, noun string }{
	"i":              {"instance", "InvalidInstanceID", "instance ID"},
	"r":              {"reservation", "InvalidReservationID", "reservation ID"},
	"ami":            {"image", "InvalidAMIID", "image id"},
	"aki":            {"image", "InvalidAMIID", "image id"},
	"ari":            {"image", "InvalidAMIID", "image id"},
	"vol":            {"volume", "InvalidVolume", "volume"},
	"snap":           {"snapshot", "InvalidSnapshot", "snapshot"},
	"vpc":            {"vpc", "InvalidVpcID", "vpc ID"},
	"subnet":         {"subnet", "InvalidSubnetID", "subnet ID"},
	"eni":            {"network-interface", "InvalidNetworkInterfaceID", "networkInterface ID"},
	"sg":             {"security-group", "InvalidGroup", "security group"},
	"sgr":            {"security-group-rule", "InvalidSecurityGroupRuleId", "security group rule ID"},
	"key":            {"key-pair", "InvalidKeyPair", "key pair"},
	"eipalloc":       {"elastic-ip", "InvalidAllocationID", "allocation ID"},
	"eipassoc":       {"elastic-ip-association", "InvalidAssociationID", "association ID"},
	"rtb":            {"route-table", "InvalidRouteTableID", "routeTable ID"},
	"igw":            {"internet-gateway", "InvalidInternetGatewayID", "internetGateway ID"},
	"acl":            {"network-acl", "InvalidNetworkAclID", "networkAcl ID"},
	"dopt":           {"dhcp-options", "InvalidDhcpOptionID", "DhcpOptions ID"},
	"vpc-cidr-assoc": {"vpc-cidr-block-association", "InvalidVpcCidrBlockAssociationID", "vpc CIDR block association ID"},
	"lt":             {"launch-template", "InvalidLaunchTemplateId", "launch template ID"},
	"nat":            {"natgateway", "NatGateway", "NAT gateway"},
	"lgw":            {"local-gateway", "InvalidLocalGatewayID", "local gateway ID"},
	"lgw-rtb":        {"local-gateway-route-table", "InvalidLocalGatewayRouteTableID", "local gateway route table ID"},
	"pcx":            {"vpc-peering-connection", "InvalidVpcPeeringConnectionID", "vpcPeeringConnection ID"},
	"vpce":           {"vpc-endpoint", "InvalidVpcEndpointId", "Vpc Endpoint Id"},
	ImportSnapshot:   {"import-snapshot-task", "InvalidConversionTaskId", "import task ID"},
	ImportImage:      {"import-image-task", "InvalidConversionTaskId", "import task ID"},
	ExportImage:      {"export-image-task", "InvalidExportTaskID", "export task ID"},
	"fl":             {"vpc-flow-log", "InvalidFlowLogId", "flow log ID"},
	"scr":            {"subnet-cidr-reservation", "InvalidSubnetCidrReservationID", "subnet CIDR reservation ID"},
	"rtbassoc":       {"route-table-association", "InvalidAssociationID", "association ID"},
	"aclassoc":       {"network-acl-association", "InvalidAssociationID", "association ID"},
	"eni-attach":     {"attachment", "InvalidAttachmentID", "attachment ID"},
	"pl":             {"prefix-list", "InvalidPrefixListID", "prefix list ID"},
	"replacevol":     {"replace-root-volume-task", "", "root volume replacement task"},
	"pg":             {"placement-group", "InvalidPlacementGroup", "Placement Group"},
	"sir":            {"spot-instances-request", "InvalidSpotInstanceRequestID", "spot instance request ID"},
	"cr":             {"capacity-reservation", "InvalidCapacityReservationId", "capacity reservation ID"},
	"h":              {"dedicated-host", "InvalidHostID", "host ID"},
	"fleet":          {"fleet", "InvalidFleetId", "fleet ID"},
	"sfr":            {"spot-fleet-request", "InvalidSpotFleetRequestId", "Spot Fleet request ID"},
	"eigw": {"egress-only-internet-gateway", "InvalidEgressOnlyInternetGatewayId",
		"egressOnlyInternetGateway ID"},
	"lgw-vpc-assoc": {"local-gateway-route-table-vpc-association", "InvalidLocalGatewayRouteTableVpcAssociationID",
		"local gateway route table VPC association ID"},
	"subnet-cidr-assoc": {"subnet-cidr-block-association", "InvalidSubnetCidrBlockAssociationID",
		"subnet CIDR block association ID"},
}

// malformed has EC2's code for an id that is not of its form, by prefix. It
// spells them as it likes ("Id" here, "ID" in kinds), and has none for the ids
// of addresses, associations and key pairs.
var malformed = map[string]string{
	"i":          "InvalidInstanceID.Malformed",
	"r":          "InvalidReservationID.Malformed",
	"ami":        "InvalidAMIID.Malformed",
	"aki":        "InvalidKernelId.Malformed",
	"ari":        "InvalidRamDiskId.Malformed",
	"vol":        "InvalidParameterValue", // EC2 answers so, though InvalidVolumeID.Malformed is listed
	"snap":       "InvalidParameterValue",
	"vpc":        "InvalidVpcID.Malformed",
	"subnet":     "InvalidSubnetID.Malformed",
	"eni":        "InvalidNetworkInterfaceId.Malformed",
	"sg":         "InvalidGroupId.Malformed",
	"sgr":        "InvalidSecurityGroupRuleId.Malformed",
	"rtb":        "InvalidRouteTableId.Malformed",
	"igw":        "InvalidInternetGatewayId.Malformed",
	"eigw":       "InvalidEgressOnlyInternetGatewayId.Malformed",
	"acl":        "InvalidNetworkAclId.Malformed",
	"dopt":       "InvalidDhcpOptionsId.Malformed",
	"nat":        "NatGatewayMalformed",
	"lgw":        "InvalidLocalGatewayID.Malformed",
	"lgw-rtb":    "InvalidLocalGatewayRouteTableID.Malformed",
	"pcx":        "InvalidVpcPeeringConnectionId.Malformed",
	"vpce":       "InvalidVpcEndpointId.Malformed",
	"fl":         "InvalidParameterValue",
	"lt":         "InvalidLaunchTemplateId.Malformed",
	"eni-attach": "InvalidNetworkInterfaceAttachmentId.Malformed",
	"pl":         "InvalidPrefixListId.Malformed",
	"pg":         "InvalidPlacementGroupId.Malformed",
	"replacevol": "InvalidParameterValue",
	"sir":        "InvalidSpotInstanceRequestID.Malformed",
	"cr":         "InvalidCapacityReservationId.Malformed",
	"h":          "InvalidHostID.Malformed",
	"fleet":      "InvalidFleetId.Malformed",
	"sfr":        "InvalidSpotFleetRequestId.Malformed",

	ImportSnapshot: "InvalidConversionTaskId.Malformed",
	ImportImage:    "InvalidConversionTaskId.Malformed",
	ExportImage:    "InvalidExportTaskID.Malformed",
}

// prefixOf returns what stands before the last dash of id.
func prefixOf(id string) string {
	if i := strings.LastIndexByte(id, '-'); i >= 0 {
		return id[:i]
	}
	return ""
}

// ResourceType returns EC2's name for the type of the resource id, as
// DescribeTags gives it ("instance", "security-group"), or "".
func ResourceType(id string) string { return kinds[prefixOf(id)].kind }

// CheckID returns a Fault when id is not of the form prefix-hex.
func CheckID(prefix, id string) error {
	hex, ok := strings.CutPrefix(id, prefix+"-")
	if ok && (len(hex) == 8 || len(hex) == 17) && strings.Trim(hex, "0123456789abcdef") == "" {
		return nil
	}
	code, ok := malformed[prefix]
	if !ok { // EC2 has none for this kind: an id that cannot be is one that is not there
		return notFound(prefix, id)
	}
	if code == "InvalidParameterValue" {
		return Faultf(code, "Value (%.128s) for parameter %sId is invalid. Expected: '%s-...'.", id,
			kinds[prefix].kind, prefix)
	}
	return Faultf(code, "Invalid id: %q (expecting \"%s-...\")", id, prefix)
}

// NotFound returns the Fault of resources of one kind, at least one, that do
// not exist, or that the caller may not know of.
func NotFound(ids ...string) error { return notFound(prefixOf(ids[0]), ids...) }

func notFound(prefix string, ids ...string) error {
	k, ok := kinds[prefix]
	list := strings.Join(ids, ", ")
	code := k.code + ".NotFound"
	switch {
	case !ok:
		return Faultf("InvalidID", "The ID '%s' is not valid", ids[0])
	case k.kind == "image":
		list = "[" + list + "]"
	case prefix == "nat":
		code = "NatGatewayNotFound"
	case prefix == ImportSnapshot, prefix == ImportImage:
		code = k.code
	case prefix == "pg":
		code = "InvalidPlacementGroup.Unknown"
	case prefix == "replacevol": // for these AWS lists none
		code = "InvalidParameterValue"
	}
	if len(ids) > 1 {
		return Faultf(code, "The %ss '%s' do not exist", k.noun, list)
	}
	return Faultf(code, "The %s '%s' does not exist", k.noun, list)
}
