// Package ec2 holds the tables and rules of EC2, EBS and VPC: instances, networks, volumes, images, capacity, and the
// nodes that they run on. The row types are in store/cloud.
//
// A rule that spans rows is a function that takes a transaction, so that the API, the control loops and other modules
// can combine several in one commit. The writer caches the nodes and the free addresses (state.go), because reading
// them for each launch would cost more than the launch.
package ec2

import (
	"context"

	"eucad/store"
	"eucad/store/cloud"
)

// Module is EC2's part of the store. Its tables are older than modules, so their names have no prefix.
var Module = store.Module{
	Name:           "ec2",
	Tables:         allTables,
	AccountTables:  []string{"console", "released_address"},
	NoAccountIndex: []string{"node", "console"},
	Quotas:         append(cloud.Quotas(), cloud.LockQuota),
	References:     references,
	Checkers: []store.Checker{
		{Find: checkSealed, Fix: store.FixDamage, Fatal: true},
		{Find: checkLaws, Fix: store.FixBug},
		{Find: checkFirmware, Fix: fixFirmware},
		{Find: checkNatAddresses, Fix: fixNatAddress},
	},
	Invariants: []func(context.Context, store.Rx) ([]string, error){
		checkUse, checkCapacity, checkReservations, checkDevices, checkHosts,
	},
	Bookkeeping:   []store.Kind{PoolSets.Kind, KindDeviceClaim, KindStray},
	Newest:        []store.Kind{"host_denied", "host_key", KindJoinToken, PoolSets.Kind},
	Refilled:      refillRules,
	Restored:      restoreRules,
	Held:          heldRules,
	Revival:       revival,
	ARN:           resourceARN,
	Observers:     eventObservers(),
	NewState:      newState,
	TagChanged:    tagChanged,
	CloseAccount:  cancelReservations,
	DeleteAccount: deleteAccount,
	Suspended:     followTenant,
	MeterAll:      meterSpotPrices,
	Migrations:    migrations,
	SealPlaintext: sealPlaintext,
}

func resourceARN(region, account, id string) string {
	if kind := cloud.ResourceType(id); kind != "" {
		return "arn:aws:ec2:" + region + ":" + account + ":" + kind + "/" + id
	}
	return ""
}
