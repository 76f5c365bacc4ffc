package cloud

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
)

// A Quota is one of EC2's limits of what an account may have in a region, or
// what something of its may have (AWS General Reference: "Service endpoints and
// quotas" of Amazon EC2, EBS and VPC).
type Quota struct {
	Kind    string // as eucad account limit names it, and the store counts by it
	Service string // whose it is in Service Quotas; "": that has it not
	Code    string // in Service Quotas
	Name    string // there, or in EC2's guide
	Default int64  // of a new account; EC2's
	Unit    string // what is counted: "vCPUs"
	Per     string // of what there may be so many
	Max     int64  // that eucad can do; 0: as many as one likes
	Fault   string // EC2's code for one too many
}

// Kinds of quotas that the code names. What volumes take is by their type: see StorageQuota.
const (
	QuotaVCPUs              = "vcpus"
	QuotaSpotVCPUs          = "spot-vcpus"
	QuotaServiceVCPUs       = "service-vcpus"
	QuotaDevices            = "devices"
	QuotaSpotDevices        = "spot-devices"
	QuotaHosts              = "dedicated-hosts"
	QuotaFleets             = "fleets"
	QuotaAddresses          = "elastic-ips"
	QuotaImages             = "images"
	QuotaPublicImages       = "public-images"
	QuotaImageShares        = "accounts-per-image"
	QuotaKeyPairs           = "key-pairs"
	QuotaTemplates          = "launch-templates"
	QuotaTemplateVersions   = "versions-per-launch-template"
	QuotaPlacementGroups    = "placement-groups"
	QuotaVpcs               = "vpcs"
	QuotaVpcRanges          = "cidr-blocks-per-vpc"
	QuotaVpcIPv6Ranges      = "ipv6-cidr-blocks-per-vpc"
	QuotaSubnets            = "subnets-per-vpc"
	QuotaRouteTables        = "route-tables-per-vpc"
	QuotaRoutes             = "routes-per-route-table"
	QuotaAcls               = "network-acls-per-vpc"
	QuotaAclEntries         = "rules-per-network-acl"
	QuotaGateways           = "internet-gateways"
	QuotaEgressGateways     = "egress-only-gateways"
	QuotaEndpoints          = "gateway-endpoints"
	QuotaInterfaceEndpoints = "interface-endpoints-per-vpc"
	QuotaFlowLogs           = "flow-logs"
	QuotaNatGateways        = "nat-gateways-per-zone"
	QuotaPeerings           = "peerings-per-vpc"
	QuotaPeeringRequests    = "peering-requests"
	QuotaPrefixLists        = "prefix-lists"
	QuotaPrefixEntries      = "entries-per-prefix-list"
	QuotaDhcpOptions        = "dhcp-options"
	QuotaInterfaces         = "interfaces"
	QuotaGroups             = "security-groups"
	QuotaRules              = "rules-per-security-group"
	QuotaInterfaceGroups    = "security-groups-per-interface"
	QuotaSnapshots          = "snapshots"
	QuotaSnapshotGiB        = "snapshot-gib"
	QuotaBuckets            = "buckets"
	QuotaObjects            = "object-gib"
	QuotaDiskShare          = "disk-share"
	QuotaDatabaseShare      = "database-share"
	QuotaRequests           = "request-rate"
)

// Kinds of the quotas that store/cloud/charge defines for all services.
const (
	QuotaStoreMiB    = "store-mib"
	QuotaStoreWrites = "store-write-mib"
	QuotaStoreShare  = "store-share"
)

// GenerousRate is by how much an account may ask more often than EC2 lets it.
const GenerousRate = 20

// quotas is the one table of them, in the order in which they are shown.
// Instances of whatever type count as EC2's standard ones: what they take of a
// node are its ordinary CPUs.
var quotas = []Quota{
	{QuotaVCPUs, "ec2", "L-1216C47A", "Running On-Demand Standard (A, C, D, H, I, M, R, T, Z) instances", 5, "vCPUs",
		"account", 0, "VcpuLimitExceeded"},
	{QuotaSpotVCPUs, "ec2", "L-34B43A08", "All Standard (A, C, D, H, I, M, R, T, Z) Spot Instance Requests", 5,
		"Spot vCPUs", "account", 0, "MaxSpotInstanceCountExceeded"},
	// As on AWS, functions leave the quota of instances alone. Otherwise a stack that fills that could not be deleted.
	{QuotaServiceVCPUs, "", "", "vCPUs of the guests that run functions", 8, "vCPUs of service guests", "account", 0,
		"VcpuLimitExceeded"},
	// EC2 limits the vCPUs of its accelerated families instead, also to 0 at first.
	{QuotaDevices, "", "", "GPUs and other PCI devices of On-Demand instances", 0, "PCI devices", "account", 0,
		"VcpuLimitExceeded"},
	{QuotaSpotDevices, "", "", "GPUs and other PCI devices of Spot instances", 0, "Spot PCI devices", "account", 0,
		"MaxSpotInstanceCountExceeded"},
	// EC2 has one for each instance family. A host is a whole node of any size, so an operator must grant each.
	{QuotaHosts, "", "", "Running Dedicated Hosts", 0, "Dedicated Hosts", "account", 0, "HostLimitExceeded"},
	{QuotaFleets, "", "", "Active fleets of the types maintain and request", 1000, "fleets", "account", 0,
		"MaxSpotFleetRequestCountExceeded"},
	{QuotaAddresses, "ec2", "L-0263D0A3", "EC2-VPC Elastic IPs", 5, "Elastic IP addresses", "account", 0,
		"AddressLimitExceeded"},
	{QuotaImages, "ec2", "L-B665C33B", "AMIs", 50_000, "images", "account", 0, "ResourceLimitExceeded"},
	{QuotaPublicImages, "ec2", "L-0E3CBAB9", "Public AMIs", 5, "public images", "account", 0, "ResourceLimitExceeded"},
	{QuotaImageShares, "ec2", "L-70015FFA", "AMI sharing", 1000, "launch permissions", "image", 1000,
		"ResourceLimitExceeded"},
	{QuotaKeyPairs, "", "", "Key pairs", 5000, "key pairs", "account", 0, "KeyPairLimitExceeded"},
	{QuotaTemplates, "", "", "Launch templates per Region", 5000, "launch templates", "account", 0,
		"MaxTemplateLimitExceeded"},
	{QuotaTemplateVersions, "", "", "Versions per launch template", 10_000, "versions", "launch template", 0,
		"MaxTemplateVersionLimitExceeded"},
	{QuotaPlacementGroups, "", "", "Placement groups per Region", 500, "placement groups", "account", 0,
		"PlacementGroupLimitExceeded"},
	{"gp3-gib", "ebs", "L-7A658B76", "Storage for General Purpose SSD (gp3) volumes, in TiB", 50 << 10,
		"GiB of gp3 volumes", "account", 0, "VolumeLimitExceeded"},
	{"gp2-gib", "ebs", "L-D18FCD1D", "Storage for General Purpose SSD (gp2) volumes, in TiB", 50 << 10,
		"GiB of gp2 volumes", "account", 0, "VolumeLimitExceeded"},
	{"io1-gib", "ebs", "L-FD252861", "Storage for Provisioned IOPS SSD (io1) volumes, in TiB", 50 << 10,
		"GiB of io1 volumes", "account", 0, "VolumeLimitExceeded"},
	{"io2-gib", "ebs", "L-09BD8365", "Storage for Provisioned IOPS SSD (io2) volumes, in TiB", 20 << 10,
		"GiB of io2 volumes", "account", 0, "VolumeLimitExceeded"},
	{"st1-gib", "ebs", "L-82ACEF56", "Storage for Throughput Optimized HDD (st1) volumes, in TiB", 50 << 10,
		"GiB of st1 volumes", "account", 0, "VolumeLimitExceeded"},
	{"sc1-gib", "ebs", "L-17AF77E8", "Storage for Cold HDD (sc1) volumes, in TiB", 50 << 10,
		"GiB of sc1 volumes", "account", 0, "VolumeLimitExceeded"},
	{"standard-gib", "ebs", "L-9CF3C2EB", "Storage for Magnetic (standard) volumes, in TiB", 50 << 10,
		"GiB of standard volumes", "account", 0, "VolumeLimitExceeded"},
	{QuotaSnapshots, "ebs", "L-309BACF6", "Snapshots per Region", 100_000, "snapshots", "account", 0,
		"SnapshotLimitExceeded"},
	// EC2 has a price instead. Each counts with the size of its volume, which is the most that it can take.
	{QuotaSnapshotGiB, "", "", "Storage for snapshots, in GiB", 1 << 20, "GiB of snapshots", "account", 0,
		"SnapshotLimitExceeded"},
	{QuotaVpcs, "vpc", "L-F678F1CE", "VPCs per Region", 5, "VPCs", "account", 0, "VpcLimitExceeded"},
	{QuotaVpcRanges, "vpc", "L-83CA0A9D", "IPv4 CIDR blocks per VPC", 5, "IPv4 CIDR blocks", "VPC", 50,
		"ResourceLimitExceeded"},
	{QuotaVpcIPv6Ranges, "vpc", "L-085A6257", "IPv6 CIDR blocks per VPC", 5, "IPv6 CIDR blocks", "VPC", 50,
		"ResourceLimitExceeded"},
	{QuotaSubnets, "vpc", "L-407747CB", "Subnets per VPC", 200, "subnets", "VPC", 0, "SubnetLimitExceeded"},
	{QuotaRouteTables, "vpc", "L-589F43AA", "Route tables per VPC", 200, "route tables", "VPC", 0,
		"RouteTableLimitExceeded"},
	{QuotaRoutes, "vpc", "L-93826ACB", "Routes per route table", 500, "routes", "route table", 1000, "RouteLimitExceeded"},
	{QuotaAcls, "vpc", "L-B4A6D682", "Network ACLs per VPC", 200, "network ACLs", "VPC", 0, "NetworkAclLimitExceeded"},
	{QuotaAclEntries, "vpc", "L-2AEEBF1A", "Rules per network ACL", 20, "rules in each direction", "network ACL", 200,
		"NetworkAclEntryLimitExceeded"},
	{QuotaGateways, "vpc", "L-A4707A72", "Internet gateways per Region", 5, "internet gateways", "account", 0,
		"InternetGatewayLimitExceeded"},
	{QuotaEgressGateways, "vpc", "L-45FE3B85", "Egress-only internet gateways per Region", 5,
		"egress-only internet gateways", "account", 0, "ResourceLimitExceeded"},
	{QuotaEndpoints, "vpc", "L-1B52E74A", "Gateway VPC endpoints per Region", 20, "gateway endpoints", "account", 0,
		"VpcEndpointLimitExceeded"},
	{QuotaInterfaceEndpoints, "vpc", "L-29B6F2EB", "Interface VPC endpoints per VPC", 50, "interface endpoints", "VPC", 0,
		"VpcEndpointLimitExceeded"},
	{QuotaFlowLogs, "", "", "Flow logs per Region", 1000, "flow logs", "account", 0, "FlowLogsLimitExceeded"},
	{QuotaNatGateways, "vpc", "L-FE5A380F", "NAT gateways per Availability Zone", 5, "NAT gateways", "zone", 0,
		"NatGatewayLimitExceeded"},
	{QuotaPeerings, "vpc", "L-7E9ECCDB", "Active VPC peering connections per VPC", 50, "peering connections", "VPC", 125,
		"VpcPeeringConnectionsPerVpcLimitExceeded"},
	{QuotaPeeringRequests, "vpc", "L-DC9F7029", "Outstanding VPC peering connection requests", 25,
		"outstanding peering requests", "account", 0, "OutstandingVpcPeeringConnectionLimitExceeded"},
	{QuotaDhcpOptions, "", "", "DHCP option sets per Region", 50, "DHCP option sets", "account", 0,
		"ResourceLimitExceeded"},
	{QuotaPrefixLists, "", "", "Prefix lists per Region", 100, "prefix lists", "account", 0, "ResourceLimitExceeded"},
	{QuotaPrefixEntries, "", "", "Maximum entries per prefix list", 1000, "entries", "prefix list", 1000,
		"ResourceLimitExceeded"},
	{QuotaInterfaces, "vpc", "L-DF5E4CA3", "Network interfaces per Region", 5000, "network interfaces", "account", 0,
		"NetworkInterfaceLimitExceeded"},
	{QuotaGroups, "vpc", "L-E79EC296", "VPC security groups per Region", 2500, "security groups", "account", 0,
		"SecurityGroupLimitExceeded"},
	{QuotaRules, "vpc", "L-0EA8095F", "Inbound or outbound rules per security group", 60, "rules in each direction",
		"security group", 10_000, "RulesPerSecurityGroupLimitExceeded"},
	{QuotaInterfaceGroups, "vpc", "L-2AFB9258", "Security groups per network interface", 5, "security groups",
		"network interface", 16, "SecurityGroupsPerInterfaceLimitExceeded"},
	{QuotaBuckets, "s3", "L-DC2B2D3D", "General purpose buckets", 10_000, "buckets", "account", 0, "TooManyBuckets"},
	{QuotaObjects, "", "", "Storage for objects, in GiB", 50 << 10, "GiB of objects", "account", 0,
		"ServiceQuotaExceededException"},
	// The quotas above know nothing of a site's disks. See Limits.MustLeave.
	{QuotaDiskShare, "", "", "Share of the space for volumes, snapshots, images and objects, in percent", 50,
		"percent of the space for volumes and objects", "account", 100, "ServiceQuotaExceededException"},
	{QuotaDatabaseShare, "", "", "Share of the space for messages, logs and metrics, in percent", 50,
		"percent of the space for messages, logs and metrics", "account", 100, "ServiceQuotaExceededException"},
	{QuotaRequests, "", "", "Request throttling: requests, as a multiple of EC2's own rates", GenerousRate,
		"times EC2's request rates", "account", 0, "RequestLimitExceeded"},
}

// Counted reports whether the store counts what an account has of it. What is in
// buckets is counted there.
func (q *Quota) Counted() bool {
	return q.Per == "account" && q.Kind != QuotaStoreMiB && q.Kind != QuotaStoreWrites && q.Kind != QuotaStoreShare &&
		q.Kind != QuotaServiceVCPUs &&
		!slices.Contains([]string{QuotaRequests, QuotaBuckets, QuotaObjects, QuotaDiskShare, QuotaDatabaseShare}, q.Kind)
}

// Scale returns how many of Unit are one in Service Quotas, which tells storage in TiB.
func (q *Quota) Scale() int64 {
	if strings.HasSuffix(q.Name, "in TiB") {
		return 1 << 10
	}
	return 1
}

// Quotas returns all quotas.
func Quotas() []Quota { return slices.Clone(quotas) }

// StorageQuota returns the kind of quota that volumes of a type count to.
func StorageQuota(volumeType string) string { return volumeType + "-gib" }

// NoLimit is the limit of what is not limited.
const NoLimit = math.MaxInt64

// Limits are what an account may have: of each kind what was Set, and of the
// others what EC2 gives, or as much as it likes. The zero value is a new
// account's.
type Limits struct {
	Unlimited bool             `json:",omitempty"`
	Set       map[string]int64 `json:",omitempty"` // by kind; NoLimit for as much as it likes
}

// Of returns how much of a kind the account may have.
func (l *Limits) Of(kind string) int64 {
	q, ok := FindQuota(kind)
	if !ok {
		return NoLimit
	}
	return l.OfQuota(&q)
}

// OfQuota is Of for any quota, including those that a service defines.
func (l *Limits) OfQuota(q *Quota) int64 {
	n, set := l.Set[q.Kind]
	switch {
	case set:
	case l.Unlimited:
		n = NoLimit
	default:
		n = q.Default
	}
	if q.Max > 0 {
		n = min(n, q.Max)
	}
	return n
}

// Allow returns the Fault of so many more of a kind for who has used so many,
// when that is too much.
func (l *Limits) Allow(kind string, used, more int64) error {
	q, ok := FindQuota(kind)
	if !ok {
		return nil
	}
	return l.AllowQuota(&q, used, more)
}

// AllowQuota is Allow for any quota, including those that a service defines.
func (l *Limits) AllowQuota(q *Quota, used, more int64) error {
	limit := l.OfQuota(q)
	if more <= 0 || used <= limit-more {
		return nil
	}
	hint := fmt.Sprintf("Request at most %d", limit-used)
	if limit <= used {
		hint = "Release unused resources"
	}
	return Faultf(q.Fault, "This %s is limited to %d %s. It has %d, and the request needs %d more. %s, or ask the "+
		"operator to raise the limit '%s'.", q.Per, limit, q.Unit, used, more, hint, q.Kind)
}

// MustLeave returns the bytes that an account must leave free if it holds so many. The kind is that of a share, which
// limits what it holds to a percentage of that plus the free space. It is 0 for an account that is exempt.
func (l *Limits) MustLeave(kind string, held int64) int64 {
	percent := l.Of(kind)
	if percent == 0 {
		return math.MaxInt64 / 2 // more than any disk, and callers can add to it
	}
	return held * (100 - percent) / percent
}

// AllowEach is Allow for what is counted by a Tally.
func (l *Limits) AllowEach(kind string, used, more Tally) error {
	if err := l.Allow(kind, used.ipv4, more.ipv4); err != nil {
		return err
	}
	return l.Allow(kind, used.ipv6, more.ipv6)
}

// Change sets limits as an operator writes them: KIND=N, KIND=unlimited,
// KIND=default, and both words alone for all kinds.
func (l *Limits) Change(texts ...string) error { return l.ChangeAmong(quotas, texts...) }

// ChangeAmong is Change for a list of quotas that may include those of other services.
func (l *Limits) ChangeAmong(quotas []Quota, texts ...string) error {
	next := Limits{l.Unlimited, maps.Clone(l.Set)}
	if next.Set == nil {
		next.Set = map[string]int64{}
	}
	for _, text := range texts {
		kind, value, one := strings.Cut(text, "=")
		if !one {
			value = kind
		}
		q, known := findQuota(quotas, kind)
		n, err := strconv.ParseInt(value, 10, 64)
		switch {
		case one && !known:
			return Faultf("InvalidParameterValue", "Unknown limit %q. Valid limits: %s.", Clip(kind),
				kindsText(quotas))
		case !one && value != "unlimited" && value != "default":
			return Faultf("InvalidParameterValue", "%q is invalid: use KIND=N, unlimited or default.", Clip(text))
		case !one:
			next = Limits{value == "unlimited", map[string]int64{}}
		case value == "default":
			next.Set[kind] = q.Default
		case value == "unlimited":
			next.Set[kind] = NoLimit
		case err != nil || n < 0:
			return Faultf("InvalidParameterValue", "%s=%s: a limit must be a non-negative number, unlimited or "+
				"default.", kind, Clip(value))
		case q.Max > 0 && n > q.Max:
			return Faultf("InvalidParameterValue", "%s=%d: the maximum is %d %s.", kind, n, q.Max, q.Unit)
		default:
			next.Set[kind] = n
		}
	}
	*l = next
	return nil
}

func kindsText(quotas []Quota) string {
	var all []string
	for i := range quotas {
		all = append(all, quotas[i].Kind)
	}
	return strings.Join(all, ", ")
}

// FindQuota returns the quota of that kind, and whether there is one.
func FindQuota(kind string) (Quota, bool) { return findQuota(quotas, kind) }

func findQuota(quotas []Quota, kind string) (Quota, bool) {
	for i := range quotas {
		if quotas[i].Kind == kind {
			return quotas[i], true
		}
	}
	return Quota{}, false
}
