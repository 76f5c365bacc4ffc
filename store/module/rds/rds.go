// Package rds holds the types, tables and rules of RDS.
//
// A Database is one set of data with everything that serves it: a cluster with its instances, or an instance with its
// standby and read replicas. It is one row, so each change of it is atomic. The API's instances and clusters are only
// names for its parts.
package rds

import (
	"context"
	"strings"

	"eucad/store"
	"eucad/store/cloud"
)

// Folder is the object.Folder with the archived logs, which are named ACCOUNT/DATABASE/CHAIN/PIECE.
const Folder = "rds"

// The kinds of quotas.
const (
	QuotaInstances       = "rds-instances"
	QuotaClusters        = "rds-clusters"
	QuotaVCPUs           = "rds-vcpus"
	QuotaStorage         = "rds-storage-gib"
	QuotaLog             = "rds-log-bytes"
	QuotaSnapshots       = "rds-snapshots"
	QuotaSubnetGroups    = "rds-subnet-groups"
	QuotaParameterGroups = "rds-parameter-groups"
	QuotaOptionGroups    = "rds-option-groups"
	QuotaSubscriptions   = "rds-event-subscriptions"
)

func quota(kind, name string, limit int64, unit, fault string) cloud.Quota {
	return cloud.Quota{Kind: kind, Name: name, Default: limit, Unit: unit, Per: "account", Fault: fault}
}

var quotas = []cloud.Quota{
	quota(QuotaInstances, "DB instances", 40, "DB instances", "InstanceQuotaExceeded"),
	quota(QuotaClusters, "DB clusters", 40, "DB clusters", "DBClusterQuotaExceededFault"),
	quota(QuotaVCPUs, "vCPUs of DB instances and their standbys", 64, "vCPUs of databases", "InstanceQuotaExceeded"),
	quota(QuotaStorage, "Total storage for all DB instances", 10_000, "GiB of database storage", "StorageQuotaExceeded"),
	quota(QuotaLog, "Archived transaction logs, in bytes", 200<<30, "bytes of archived logs", "StorageQuotaExceeded"),
	quota(QuotaSnapshots, "Manual DB snapshots", 100, "manual snapshots", "SnapshotQuotaExceeded"),
	quota(QuotaSubnetGroups, "DB subnet groups", 50, "DB subnet groups", "DBSubnetGroupQuotaExceeded"),
	quota(QuotaParameterGroups, "Parameter groups", 100, "parameter groups", "DBParameterGroupQuotaExceeded"),
	quota(QuotaOptionGroups, "Option groups", 20, "option groups", "OptionGroupQuotaExceededFault"),
	quota(QuotaSubscriptions, "Event subscriptions", 20, "event subscriptions", "EventSubscriptionQuotaExceeded"),
}

// Module is the part of the store that belongs to RDS.
var Module = store.Module{
	Name: "rds",
	Tables: []store.AnyTable{Databases, Instances, Clusters, Snapshots, SubnetGroups, ParameterGroups, OptionGroups,
		Subscriptions, Events},
	Quotas:      quotas,
	Invariants:  []func(context.Context, store.Rx) ([]string, error){checkDatabases},
	Bookkeeping: []store.Kind{KindDatabase, Events.Kind},
	Suspended:   followSuspension,
	Restored:    []store.RestoreRule{followVolumes},
	Refilled:    []store.RestoreRule{failLostSnapshots, nameVolumes},
	Revival:     revival,
	// No row names a piece of a log, but a rewind must bring back those that have expired since.
	Files: &store.Files{Folder: Folder, Needed: func(context.Context, store.Rx) ([]string, error) { return nil, nil }},
	ARN: func(_, _, id string) string {
		if !strings.HasPrefix(id, "arn:") {
			return ""
		}
		return id
	},
}

// The resource types in ARNs.
const (
	TypeInstance              = "db"
	TypeCluster               = "cluster"
	TypeSnapshot              = "snapshot"
	TypeClusterSnapshot       = "cluster-snapshot"
	TypeSubnetGroup           = "subgrp"
	TypeParameterGroup        = "pg"
	TypeClusterParameterGroup = "cluster-pg"
	TypeOptionGroup           = "og"
	TypeSubscription          = "es"
)

// ARN returns that of a resource. With the name "", it is the prefix of all of its type.
func ARN(region, account, resourceType, name string) string {
	return "arn:aws:rds:" + region + ":" + account + ":" + resourceType + ":" + name
}

func noun(kind store.Kind, uses ...store.Use) store.Noun {
	return store.Noun{Kind: kind, NotForHosts: "the front end configures a database's guests itself", Uses: uses}
}

func uses(quota, n string) store.Use { return store.Use{Kind: "'" + quota + "'", N: n} }

// followSuspension stops databases together with their account's instances.
func followSuspension(ctx context.Context, tx store.Tx, account string, s store.Suspension) error {
	if s == store.Suspended {
		return nil
	}
	all, err := Databases.List(ctx, tx, account)
	for _, d := range all {
		if err == nil && d.Suspended != (s == store.Stopped) {
			d.Suspended = s == store.Stopped
			err = d.Save(ctx, tx)
		}
	}
	return err
}
