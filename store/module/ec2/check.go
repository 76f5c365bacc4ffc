package ec2

import (
	"context"
	"fmt"

	"eucad/store"
)

const living = "state <> 'terminated'" // of what a terminated instance had, much is gone

// references are all that there are between nouns. A test names columns that are
// in none of them.
var references = []store.Reference{
	{Kind: KindAcl, Value: "vpc_id", To: KindVpc},
	{Kind: KindAddress, Value: "instance_id", To: KindInstance},
	{Kind: KindAddress, Value: "interface_id", To: KindInterface},
	{Kind: KindDeviceClaim, Value: "instance_id", To: KindInstance},
	{Kind: KindDeviceClaim, Value: "node", To: KindNode},
	{Kind: KindEgressGateway, Value: "vpc_id", To: KindVpc},
	{Kind: KindEndpoint, Value: "vpc_id", To: KindVpc},
	{Kind: KindFlowLog, Value: "vpc_id", To: KindVpc},
	{Kind: KindGateway, Value: "vpc_id", To: KindVpc},
	{Kind: KindGroup, Value: "vpc_id", To: KindVpc},
	{Kind: KindInstance, Value: "node", To: KindNode, Where: living},
	{Kind: KindInstance, Value: "body ->> '$.VpcID'", To: KindVpc, Where: living},
	{Kind: KindInstance, Value: "body ->> '$.SubnetID'", To: KindSubnet, Where: living},
	{Kind: KindInterface, Value: "instance_id", To: KindInstance},
	{Kind: KindInterface, Value: "subnet_id", To: KindSubnet},
	{Kind: KindInterface, Value: "vpc_id", To: KindVpc},
	{Kind: KindNatGateway, Value: "subnet_id", To: KindSubnet},
	{Kind: KindNatGateway, Value: "vpc_id", To: KindVpc},
	{Kind: KindPeering, Value: "accepter", To: KindVpc, Where: "state = 'active'"},
	{Kind: KindPeering, Value: "requester", To: KindVpc, Where: "state = 'active'"},
	{Kind: KindRootReplacement, Value: "instance_id", To: KindInstance},
	{Kind: KindRouteTable, Value: "vpc_id", To: KindVpc},
	{Kind: KindSiteAssociation, Value: "vpc_id", To: KindVpc},
	{Kind: KindSiteGrant, Value: "granted_vpc", To: KindVpc},
	{Kind: KindSiteGrant, Value: "body ->> '$.SiteID'", To: KindSiteNetwork},
	{Kind: KindStray, Value: "node", To: KindNode},
	{Kind: KindSubnet, Value: "vpc_id", To: KindVpc},
	{Kind: KindVolume, Value: "instance_id", To: KindInstance},
	{Kind: KindVolume, Value: "node", To: KindNode},
	{Kind: "capacity_slot", Value: "instance_id", To: KindInstance},
	{Kind: "capacity_slot", Value: "node", To: KindNode},
	{Kind: "capacity_slot", Value: "reservation_id", To: KindCapacityReservation},
	{Kind: "group_rule", Value: "account_id", To: store.KindAccount},
	{Kind: "group_rule", Value: "group_id", To: KindGroup},
	{Kind: "interface_group", Value: "interface_id", To: KindInterface},
	{Kind: "interface_group", Value: "group_id", To: KindGroup},
	{Kind: "ipv6_range", Value: "vpc_id", To: KindVpc},
	{Kind: "private_address", Value: "interface_id", To: KindInterface},
	{Kind: "private_address", Value: "subnet_id", To: KindSubnet},
	{Kind: "private_address", Value: "vpc_id", To: KindVpc},
	{Kind: "released_address", Value: "account_id", To: store.KindAccount},
	{Kind: "volume_sharer", Value: "instance_id", To: KindInstance},
	{Kind: "volume_sharer", Value: "volume_id", To: KindVolume},
}

// checkUse compares what is added up of nodes with what is on them.
func checkUse(ctx context.Context, rx store.Rx) ([]string, error) {
	return rx.Column(ctx, `WITH
		runs AS (SELECT node, SUM(n) AS n, SUM(cpus) AS cpus, SUM(memory_mib) AS memory FROM (
			SELECT node, 1 AS n, cpus, memory_mib FROM instance WHERE cpus > 0 UNION ALL
			SELECT next_node, 0, cpus, memory_mib FROM instance WHERE next_node <> '') GROUP BY node),
		keeps AS (SELECT node, SUM(size_gib) AS disk FROM volume WHERE node <> '' GROUP BY node)
		SELECT 'the recorded usage of node ' || u.node || ' does not match its instances and volumes'
		FROM node_use u LEFT JOIN runs USING (node) LEFT JOIN keeps USING (node)
		WHERE u.node <> '' AND (u.instances, u.cpus, u.memory_mib, u.disk_gib) IS NOT
			(COALESCE(runs.n, 0), COALESCE(runs.cpus, 0), COALESCE(runs.memory, 0), COALESCE(keeps.disk, 0))
		LIMIT 20`)
}

// checkSealed decrypts the keys of all disks, and all user data.
func checkSealed(ctx context.Context, rx store.Rx) (problems []string, err error) {
	note := func(err error) {
		if err != nil && len(problems) < store.MaxProblems {
			problems = append(problems, err.Error())
		}
	}
	volumes, err := Volumes.All(ctx, rx)
	if err != nil {
		return nil, err
	}
	for _, v := range volumes {
		if v.Encrypted || v.Key != nil { // a memory image has only the key
			note(checkDiskKey(ctx, rx, v.ID, v.DiskKey()))
		}
	}
	snapshots, err := Snapshots.All(ctx, rx)
	if err != nil {
		return nil, err
	}
	for _, s := range snapshots {
		if s.Encrypted() {
			note(checkDiskKey(ctx, rx, s.ID, s.DiskKey()))
		}
	}
	versions, err := TemplateVersions.All(ctx, rx)
	if err != nil {
		return nil, err
	}
	for _, v := range versions {
		if v.Sealed != nil {
			note(OpenTemplateVersion(rx, &v))
		}
	}
	all, err := Instances.All(ctx, rx)
	for _, i := range all {
		if _, err := UserData(rx, i); err != nil {
			note(fmt.Errorf("instance %s: %w", i.ID, err))
		}
	}
	return problems, err
}
