package ec2

import (
	"context"
	"fmt"
	"net/netip"
	"slices"

	"eucad/store"
	"eucad/store/cloud"
)

// A law is what rows of several tables say together. Its query returns a text for each
// thing that breaks it.
type law string

// laws are what the rules between nouns keep true. That what a row names is there is
// checked by references.
var laws = []law{
	`SELECT 'the VPC ' || v.id || ' has ' || COUNT(t.id) || ' main route tables' FROM vpc v
		LEFT JOIN route_table t ON t.vpc_id = v.id AND t.body ->> '$.Main' GROUP BY v.id HAVING COUNT(t.id) <> 1`,
	`SELECT 'the VPC ' || v.id || ' has ' || COUNT(a.id) || ' default network ACLs' FROM vpc v
		LEFT JOIN acl a ON a.vpc_id = v.id AND a.body ->> '$.Default' GROUP BY v.id HAVING COUNT(a.id) <> 1`,
	`SELECT 'the VPC ' || v.id || ' has no default security group' FROM vpc v
		WHERE NOT EXISTS (SELECT 1 FROM security_group g WHERE g.vpc_id = v.id AND g.name = 'default')`,
	`SELECT 'the VPC ' || vpc_id || ' has several internet gateways' FROM gateway WHERE vpc_id <> ''
		GROUP BY vpc_id HAVING COUNT(*) > 1`,
	`SELECT 'the VPC ' || vpc_id || ' has several egress-only internet gateways' FROM egress_gateway
		GROUP BY vpc_id HAVING COUNT(*) > 1`,
	`SELECT 'the account ' || account_id || ' has several default VPCs' FROM vpc WHERE is_default
		GROUP BY account_id HAVING COUNT(*) > 1`,
	`SELECT 'the VPC ' || v.id || ' uses the DHCP options ' || (v.body ->> '$.DhcpOptionsID') || ', which do not exist'
		FROM vpc v WHERE v.body ->> '$.DhcpOptionsID' NOT IN ('', '` + cloud.NoDhcpOptions + `')
		AND NOT EXISTS (SELECT 1 FROM dhcp_options d WHERE d.id = v.body ->> '$.DhcpOptionsID')`,

	`SELECT 'the subnet ' || s.id || ' uses the route table ' || (s.body ->> '$.RouteTableID') ||
		', which is not in its VPC'
		FROM subnet s WHERE s.body ->> '$.RouteTableID' <> '' AND NOT EXISTS
		(SELECT 1 FROM route_table t WHERE t.id = s.body ->> '$.RouteTableID' AND t.vpc_id = s.vpc_id)`,
	`SELECT 'the subnet ' || s.id || ' is not associated with exactly its own network ACL'
		FROM subnet s WHERE s.body ->> '$.AclID' IS NOT
		(SELECT GROUP_CONCAT(a.id) FROM acl a, json_each(a.body, '$.Associations') o
		WHERE a.vpc_id = s.vpc_id AND o.value ->> '$.SubnetID' = s.id)`,
	`SELECT 'the network ACL ' || a.id || ' is associated with the subnet ' || (o.value ->> '$.SubnetID') ||
		', which is not in its VPC'
		FROM acl a, json_each(a.body, '$.Associations') o WHERE o.value IS NOT NULL AND NOT EXISTS
		(SELECT 1 FROM subnet s WHERE s.id = o.value ->> '$.SubnetID' AND s.vpc_id = a.vpc_id)`,
	`SELECT 'the route table ' || t.id || ' references the prefix list ' || (r.value ->> '$.List.ID') ||
		', which does not exist'
		FROM route_table t, json_each(t.body, '$.Routes') r WHERE r.value ->> '$.List.ID' <> ''
		AND NOT EXISTS (SELECT 1 FROM prefix_list l WHERE l.id = r.value ->> '$.List.ID')`,
	`SELECT 'the security group ' || g.id || ' references the prefix list ' || (r.value ->> '$.List.ID') ||
		', which does not exist'
		FROM security_group g, json_each(g.body, '$.Rules') r WHERE r.value ->> '$.List.ID' <> ''
		AND NOT EXISTS (SELECT 1 FROM prefix_list l WHERE l.id = r.value ->> '$.List.ID')`,
	`SELECT 'the security group ' || g.id || ' references the group ' || (r.value ->> '$.GroupID') ||
		', which is not in its VPC'
		FROM security_group g, json_each(g.body, '$.Rules') r WHERE r.value ->> '$.GroupID' <> ''
		AND COALESCE(r.value ->> '$.GroupVpc', '') = '' AND NOT EXISTS
		(SELECT 1 FROM security_group o WHERE o.id = r.value ->> '$.GroupID' AND o.vpc_id = g.vpc_id)`,

	`SELECT 'the interface ' || n.id || ' differs from its subnet in VPC, zone or account'
		FROM interface n JOIN subnet s ON s.id = n.subnet_id
		WHERE (s.vpc_id, s.zone, s.account_id) IS NOT (n.vpc_id, n.body ->> '$.Zone', n.account_id)`,
	`SELECT 'the interface ' || n.id || ' is in the group ' || g.id || ' of another VPC' FROM interface_group m
		JOIN interface n ON n.id = m.interface_id JOIN security_group g ON g.id = m.group_id WHERE g.vpc_id <> n.vpc_id`,
	`SELECT 'the interface ' || id || ' has the address ' || ip || ', which is not recorded as allocated'
		FROM (` + addressesHad + ` EXCEPT ` +
		addressesNoted + `)`,
	`SELECT 'the address ' || ip || ' is allocated to the interface ' || id || ', which does not have it'
		FROM (` + addressesNoted +
		` EXCEPT SELECT * FROM (` + addressesHad + `))`,
	`SELECT 'the instance ' || instance || ' does not list the interface ' || id || ' that is attached to it' FROM (` +
		interfacesAttached + ` EXCEPT ` + interfacesHad + `)`,
	`SELECT 'the instance ' || instance || ' lists the interface ' || id || ', which is not attached to it' FROM (` +
		interfacesHad + ` EXCEPT ` + interfacesAttached + `)`,

	`SELECT 'the public address ' || a.ip || ' maps to an address that is not on the interface ' || a.interface_id
		FROM address a WHERE a.interface_id <> '' AND NOT EXISTS (SELECT 1 FROM interface n JOIN private_address p
		ON (p.vpc_id, p.subnet_id, p.ip) = (n.vpc_id, n.subnet_id, a.body ->> '$.PrivateIP') WHERE n.id = a.interface_id
		AND p.interface_id = n.id AND n.instance_id = a.instance_id)`,
	`SELECT 'several public addresses map to ' || (body ->> '$.PrivateIP') || ' of ' || interface_id FROM address
		WHERE interface_id <> '' GROUP BY interface_id, body ->> '$.PrivateIP' HAVING COUNT(*) > 1`,
	`SELECT 'the public address ' || ip || ' has an incomplete association' FROM address
		WHERE (association_id = '') <> (interface_id = '')`,

	`SELECT 'the local gateway association ' || a.id || ' has no grant' FROM site_association a WHERE NOT EXISTS
		(SELECT 1 FROM site_grant g WHERE g.granted_vpc = a.vpc_id AND g.body ->> '$.SiteID' = a.body ->> '$.SiteID')`,
	`SELECT 'the NAT gateway ' || g.id || ' has no interface' FROM nat_gateway g WHERE g.vpc_id <> '' AND NOT EXISTS
		(SELECT 1 FROM interface n WHERE n.id = g.body ->> '$.InterfaceID' AND n.body ->> '$.Manager' = g.id)`,
	`SELECT 'the interface ' || n.id || ' is managed by ' || (n.body ->> '$.Manager') || ', which does not exist'
		FROM interface n
		WHERE n.body ->> '$.Manager' <> '' AND n.body ->> '$.Balancer.Kind' IS NULL AND n.instance_id = '' AND NOT EXISTS
		(SELECT 1 FROM nat_gateway g WHERE g.id = n.body ->> '$.Manager' AND g.vpc_id = n.vpc_id) AND NOT EXISTS
		(SELECT 1 FROM vpc_endpoint e WHERE e.id = n.body ->> '$.Manager' AND e.vpc_id = n.vpc_id)`,
	`SELECT 'the VPC endpoint ' || e.id || ' is missing its interface ' || i.value
		FROM vpc_endpoint e, json_each(e.body, '$.Interfaces') i WHERE NOT EXISTS
		(SELECT 1 FROM interface n WHERE n.id = i.value AND n.body ->> '$.Manager' = e.id)`,

	`SELECT 'the launch template ' || t.id || ' has no default version' FROM launch_template t WHERE NOT EXISTS
		(SELECT 1 FROM launch_template_version v WHERE v.template = t.id AND v.number = t.body ->> '$.Default')`,
	`SELECT 'a version belongs to the launch template ' || v.template || ', which does not exist'
		FROM launch_template_version v
		WHERE NOT EXISTS (SELECT 1 FROM launch_template t WHERE t.id = v.template)`,
	`SELECT 'the instance ' || i.id || ' is in the placement group ' || i.placement_group || ', which does not exist'
		FROM instance i
		WHERE i.placement_group <> '' AND ` + living + ` AND NOT EXISTS
		(SELECT 1 FROM placement_group g WHERE g.id = i.placement_group)`,
	imageHasVolume, imageHasInstance,
}

const (
	addressesHad = `SELECT n.vpc_id, n.subnet_id, n.id, a.value AS ip FROM interface n, json_each(
		json_array(json_array(n.body ->> '$.PrivateIP'), json(COALESCE(n.body ->> '$.Secondary', '[]')),
		json(COALESCE(n.body ->> '$.IPv6', '[]')))) l, json_each(l.value) a WHERE a.value <> ''
		UNION ALL SELECT vpc_id, '', id, body ->> '$.LinkLocal' FROM interface WHERE body ->> '$.LinkLocal' <> ''
		UNION ALL SELECT vpc_id, subnet_id, id, first FROM (` + prefixesHad + `) WHERE instr(first, ':')
		UNION ALL SELECT vpc_id, subnet_id, id, rtrim(first, '0123456789') ||
		(substr(first, length(rtrim(first, '0123456789')) + 1) + k.value) FROM (SELECT * FROM (` + prefixesHad + `)
		WHERE NOT instr(first, ':')) p, (SELECT value FROM json_each('[0,1,2,3,4,5,6,7,8,9,10,11,12,13,14,15]')) k`
	prefixesHad = `SELECT n.vpc_id, n.subnet_id, n.id, substr(p.value, 1, instr(p.value, '/') - 1) AS first
		FROM interface n, json_each(n.body, '$.Prefixes') p`
	addressesNoted = `SELECT vpc_id, subnet_id, interface_id AS id, ip FROM private_address`

	interfacesHad = `SELECT i.id AS instance, n.value AS id FROM instance i, json_each(i.body, '$.Interfaces') n
		WHERE n.value IS NOT NULL`
	interfacesAttached = `SELECT instance_id AS instance, id FROM interface WHERE instance_id <> ''`
)

// checkLaws returns what breaks the laws, and what ranges of addresses are wrong.
func checkLaws(ctx context.Context, rx store.Rx) (problems []string, err error) {
	for _, l := range laws {
		broken, err := rx.Column(ctx, fmt.Sprintf("%s LIMIT %d", l, store.MaxProblems))
		if err != nil {
			return nil, fmt.Errorf("%.60s…: %w", l, err)
		}
		problems = append(problems, broken...)
	}
	ranges, err := checkRanges(ctx, rx)
	return append(problems, ranges[:min(len(ranges), store.MaxProblems)]...), err
}

// checkRanges looks whether addresses are where they belong: interfaces' in subnets, subnets' in
// VPCs, none in two, and a way in each route table to all of its VPC.
func checkRanges(ctx context.Context, rx store.Rx) (problems []string, err error) {
	wrong := func(format string, args ...any) { problems = append(problems, fmt.Sprintf(format, args...)) }
	vpcs, err := Vpcs.All(ctx, rx)
	if err != nil {
		return nil, err
	}
	byID := map[string]*cloud.Vpc{}
	for i := range vpcs {
		byID[vpcs[i].ID] = &vpcs[i]
		if one, other, ok := overlap(ranges(&vpcs[i])); ok {
			wrong("the VPC %s has the overlapping CIDR blocks %s and %s", vpcs[i].ID, one, other)
		}
	}
	tables, err := RouteTables.All(ctx, rx)
	if err != nil {
		return nil, err
	}
	for _, t := range tables {
		for _, r := range ranges(byID[t.VpcID]) {
			if t.Route(r, "") < 0 {
				wrong("the route table %s has no route to its VPC's CIDR block %s", t.ID, r)
			}
		}
	}
	subnets, err := Subnets.All(ctx, rx)
	if err != nil {
		return nil, err
	}
	inVpc, subnet := map[string][]netip.Prefix{}, map[string]*cloud.Subnet{}
	for i := range subnets {
		s := &subnets[i]
		subnet[s.ID] = s
		for _, r := range []netip.Prefix{s.CIDR, s.IPv6} {
			if !r.IsValid() {
				continue
			}
			inVpc[s.VpcID] = append(inVpc[s.VpcID], r)
			if !slices.ContainsFunc(ranges(byID[s.VpcID]), func(o netip.Prefix) bool {
				return o.Bits() <= r.Bits() && o.Overlaps(r)
			}) {
				wrong("the subnet %s has %s, which is outside its VPC's CIDR blocks", s.ID, r)
			}
		}
	}
	for id, all := range inVpc {
		if one, other, ok := overlap(all); ok {
			wrong("subnets of the VPC %s have the overlapping CIDR blocks %s and %s", id, one, other)
		}
	}
	enis, err := Interfaces.All(ctx, rx)
	if err != nil {
		return nil, err
	}
	for _, n := range enis {
		for _, ip := range n.Addrs() {
			if s := subnet[n.SubnetID]; s != nil && s.Check(ip) != nil {
				wrong("the interface %s has %s, which is not an assignable address of its subnet", n.ID, ip)
			}
		}
	}
	if o, err := findSiteOverlap(ctx, rx); o != nil {
		wrong("the range %s", o.describe(""))
	} else if err != nil && !store.Damaged(err) {
		return nil, err
	}
	peerings, err := Peerings.All(ctx, rx)
	for _, p := range peerings {
		if p.State != cloud.PeeringActive {
			continue
		}
		both := slices.Concat(ranges(byID[p.Requester.VpcID]), ranges(byID[p.Accepter.VpcID]))
		if one, other, ok := overlap(both); ok {
			wrong("the peering %s joins the overlapping CIDR blocks %s and %s", p.ID, one, other)
		}
	}
	return problems, err
}

// ranges returns what v has, nothing of nil.
func ranges(v *cloud.Vpc) (out []netip.Prefix) {
	if v == nil {
		return nil
	}
	for _, r := range v.Ranges() {
		out = append(out, r.CIDR)
	}
	return out
}

// overlap returns two of all that have an address in common.
func overlap(all []netip.Prefix) (one, other netip.Prefix, ok bool) {
	all = slices.SortedFunc(slices.Values(all), netip.Prefix.Compare)
	for i := 1; i < len(all); i++ {
		if all[i-1].Overlaps(all[i]) {
			return all[i-1], all[i], true
		}
	}
	return one, other, false
}
