package store

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"eucad/store/base/trouble"
)

// A reference is a column, or what a body holds, that names a row of another table.
type reference struct {
	kind  Kind
	value string // SQL
	to    Kind
	where string // SQL; "": all that name one
}

const living = "state <> 'terminated'" // of what a terminated instance had, much is gone

// references are all that there are between nouns. A test names columns that are
// in none of them.
var references = []reference{
	{KindAcl, "vpc_id", KindVpc, ""},
	{KindAddress, "instance_id", KindInstance, ""},
	{KindAddress, "interface_id", KindInterface, ""},
	{KindDeviceClaim, "instance_id", KindInstance, ""},
	{KindDeviceClaim, "node", KindNode, ""},
	{KindEgressGateway, "vpc_id", KindVpc, ""},
	{KindEndpoint, "vpc_id", KindVpc, ""},
	{KindFlowLog, "vpc_id", KindVpc, ""},
	{KindGateway, "vpc_id", KindVpc, ""},
	{KindGroup, "vpc_id", KindVpc, ""},
	{KindInstance, "node", KindNode, living},
	{KindInstance, "body ->> '$.VpcID'", KindVpc, living},
	{KindInstance, "body ->> '$.SubnetID'", KindSubnet, living},
	{KindInterface, "instance_id", KindInstance, ""},
	{KindInterface, "subnet_id", KindSubnet, ""},
	{KindInterface, "vpc_id", KindVpc, ""},
	{KindNatGateway, "subnet_id", KindSubnet, ""},
	{KindNatGateway, "vpc_id", KindVpc, ""},
	{KindPeering, "accepter", KindVpc, "state = 'active'"},
	{KindPeering, "requester", KindVpc, "state = 'active'"},
	{KindRootReplacement, "instance_id", KindInstance, ""},
	{KindRouteTable, "vpc_id", KindVpc, ""},
	{KindSiteAssociation, "vpc_id", KindVpc, ""},
	{KindSiteGrant, "granted_vpc", KindVpc, ""},
	{KindSiteGrant, "body ->> '$.SiteID'", KindSiteNetwork, ""},
	{KindStray, "node", KindNode, ""},
	{KindSubnet, "vpc_id", KindVpc, ""},
	{KindVolume, "instance_id", KindInstance, ""},
	{KindVolume, "node", KindNode, ""},
	{"account_use", "account_id", KindAccount, ""},
	{"capacity_slot", "instance_id", KindInstance, ""},
	{"capacity_slot", "node", KindNode, ""},
	{"capacity_slot", "reservation_id", KindCapacityReservation, ""},
	{"group_rule", "account_id", KindAccount, ""},
	{"group_rule", "group_id", KindGroup, ""},
	{"interface_group", "interface_id", KindInterface, ""},
	{"interface_group", "group_id", KindGroup, ""},
	{"ipv6_range", "vpc_id", KindVpc, ""},
	{"private_address", "interface_id", KindInterface, ""},
	{"private_address", "subnet_id", KindSubnet, ""},
	{"private_address", "vpc_id", KindVpc, ""},
	{"released_address", "account_id", KindAccount, ""},
	{"volume_sharer", "instance_id", KindInstance, ""},
	{"volume_sharer", "volume_id", KindVolume, ""},
}

// problemsMost bounds what is told of each kind of problem.
const problemsMost = 20

// A Problem is something that is wrong in a store, in words for its operator.
type Problem struct {
	Text, Fix string
	Fatal     bool // with this the store cannot be gone on with
}

const (
	fixDamage = "do not delete anything; restore a backup with eucad restore"
	fixFault  = "the cloud keeps running; this is a bug in eucad, so please report it"
)

// Check returns all that is wrong in the store of the file name: damaged pages,
// secrets that the key does not open, rows that cannot be read, and rows that name
// others which are not there. An eucad that has it open goes on meanwhile.
func Check(ctx context.Context, name string, modules ...Module) ([]Problem, error) {
	for _, needed := range []string{name, name + KeySuffix} {
		if _, err := os.Stat(needed); errors.Is(err, fs.ErrNotExist) {
			return []Problem{{needed + " is missing", fixDamage, true}}, nil
		}
	}
	c, err := newConn(name, sealer{}, &trouble.List{Quiet: true})
	if err != nil {
		return nil, storeFault(err)
	}
	defer c.Close()
	c.modules = modules
	if err = keyWithout(ctx, c, name); err == nil {
		c.seal, err = openSealer(ctx, c, name)
	}
	if err != nil {
		return []Problem{{err.Error(), fixDamage, true}}, nil
	}
	return checkAll(ctx, c)
}

// Inspect calls f with a view of the store in the file name, without migrating it. Secrets can be opened in
// it only if modules are given. The error is errors.ErrUnsupported for the store of another version.
func Inspect(ctx context.Context, name string, f func(Rx) error, modules ...Module) error {
	if _, err := os.Stat(name); err != nil {
		return err
	}
	c, err := newConn(name, sealer{}, &trouble.List{Quiet: true})
	if err != nil {
		return storeFault(err)
	}
	defer c.Close()
	if err := c.exec(ctx, `BEGIN`); err != nil {
		return storeFault(err)
	}
	defer c.exec(ctx, `ROLLBACK`)
	rx := Rx{c: c}
	switch other, err := otherVersion(ctx, rx); {
	case err != nil:
		return storeFault(err)
	case other:
		return fmt.Errorf("read a store of another version: %w", errors.ErrUnsupported)
	}
	if c.modules = modules; len(modules) > 0 {
		if _, err = os.Stat(name + KeySuffix); err == nil { // openSealer might create it
			c.seal, err = openSealer(ctx, c, name)
		}
		if err != nil {
			return err
		}
	}
	return f(rx)
}

// checkAll looks at all of a store, at one moment.
func checkAll(ctx context.Context, c *conn) (problems []Problem, err error) {
	if err := c.exec(ctx, `BEGIN`); err != nil {
		return nil, storeFault(err)
	}
	defer c.exec(ctx, `ROLLBACK`)
	rx := Rx{c: c}
	pages, err := rx.texts(ctx, fmt.Sprintf(`PRAGMA integrity_check(%d)`, problemsMost))
	if err != nil && !Damaged(err) {
		return nil, storeFault(err)
	}
	if err != nil {
		pages = append(pages, err.Error())
	}
	for _, p := range pages {
		if p != "ok" {
			text := "damaged: " + strings.ReplaceAll(strings.TrimSpace(p), "\n", "; ")
			problems = append(problems, Problem{text, fixDamage, true})
		}
	}
	if other, err := otherVersion(ctx, rx); err != nil || other {
		if len(problems) == 0 {
			problems = append(problems, Problem{"the store was written by another version of eucad: its pages are " +
				"intact, but its rows cannot be checked",
				"start this eucad to migrate an older store, then check again", false})
		}
		return problems, storeFault(err)
	}
	for _, n := range tablesOf(rx.c.modules) {
		if err := n.readAll(ctx, rx); err != nil {
			problems = append(problems, Problem{err.Error(), fixDamage, true})
		}
	}
	for _, t := range c.troubles.All() {
		problems = append(problems, Problem{t.What + " cannot be read: " + t.Why, fixDamage, false})
	}
	if len(problems) > 0 { // what else seems wrong may follow from that
		return problems, nil
	}
	for _, look := range []struct {
		at    func(context.Context, Rx) ([]string, error)
		fix   string
		fatal bool
	}{{checkSecrets, fixDamage, true}, {checkReferences, fixFault, false}, {checkLaws, fixFault, false},
		{checkFirmware, fixFirmware, false},
		{checkInvariants, fixFault, false}, {checkUse, fixFault, false}, {checkCapacity, fixFault, false},
		{checkReservations, fixFault, false}, {checkDevices, fixFault, false}, {checkHosts, fixFault, false}} {
		found, err := look.at(ctx, rx)
		if err != nil {
			return nil, storeFault(err)
		}
		for _, text := range found {
			problems = append(problems, Problem{text, look.fix, look.fatal})
		}
	}
	return problems, nil
}

// checkSecrets opens all that is sealed and kept for long.
func checkSecrets(ctx context.Context, rx Rx) (problems []string, err error) {
	note := func(err error) {
		if err != nil && len(problems) < problemsMost {
			problems = append(problems, err.Error())
		}
	}
	for _, key := range secretSettings {
		_, err := rx.Setting(ctx, key)
		note(err)
	}
	keys, err := AccessKeys.All(ctx, rx)
	for _, k := range keys {
		_, err := rx.c.seal.open(k.Sealed, k.ID)
		note(err)
	}
	if err != nil {
		return nil, err
	}
	volumes, err := Volumes.All(ctx, rx)
	if err != nil {
		return nil, err
	}
	for _, v := range volumes {
		if v.Encrypted || v.Key != nil { // a memory image has only the key
			note(rx.checkDiskKey(ctx, v.ID, v.DiskKey()))
		}
	}
	snapshots, err := Snapshots.All(ctx, rx)
	if err != nil {
		return nil, err
	}
	for _, s := range snapshots {
		if s.Encrypted() {
			note(rx.checkDiskKey(ctx, s.ID, s.DiskKey()))
		}
	}
	all, err := Instances.All(ctx, rx)
	for _, i := range all {
		if _, err := rx.UserData(i); err != nil {
			note(fmt.Errorf("instance %s: %w", i.ID, err))
		}
	}
	return problems, err
}

func checkReferences(ctx context.Context, rx Rx) (problems []string, err error) {
	all := slices.Clone(references)
	for _, n := range tablesOf(rx.c.modules) {
		if k := n.noun().Kind; k != KindAccount {
			all = append(all, reference{k, "account_id", KindAccount, ""})
		}
	}
	for _, r := range all {
		query := fmt.Sprintf(`SELECT DISTINCT %[2]s FROM %[1]s WHERE %[2]s <> '' AND NOT EXISTS
			(SELECT 1 FROM %[3]s o WHERE o.id = %[1]s.%[2]s)`, r.kind, r.value, r.to)
		if r.where != "" {
			query += " AND " + r.where
		}
		gone, err := rx.texts(ctx, query+fmt.Sprintf(" LIMIT %d", problemsMost))
		if err != nil {
			return nil, fmt.Errorf("check %s: %w", r.kind, err)
		}
		for _, id := range gone {
			problems = append(problems, fmt.Sprintf("a row of %s names the %s %s, which does not exist",
				r.kind, r.to, id))
		}
	}
	return problems, nil
}

// checkUse compares what is added up of nodes with what is on them.
func checkUse(ctx context.Context, rx Rx) ([]string, error) {
	return rx.texts(ctx, `WITH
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
