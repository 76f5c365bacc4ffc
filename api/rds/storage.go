package rds

import (
	"cmp"
	"context"
	"slices"

	"eucad/api/query"
	"eucad/api/rds/wire"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/rds"
)

const (
	minStorageGiB, maxStorageGiB = 5, 65536
	minIOPS, maxIOPS             = 1000, 256_000
	maxThroughput                = 4000
	baseIOPS, baseThroughput     = 3000, 125 // of gp3

	auroraStorageGiB = 10 // at first; it grows
)

var storageTypes = []string{"gp2", "gp3", "io1", "io2", "standard"}

func takesIOPS(kind string) bool { return kind == "gp3" || kind == "io1" || kind == "io2" }

// setStorage applies a request to an instance outside a cluster. A new size is pending.
func setStorage(m *rds.Member, r *request) error {
	size := *cmp.Or(r.AllocatedStorage, new(max(m.StorageGiB, m.Pending.StorageGiB)))
	update(&m.MaxStorageGiB, r.MaxAllocatedStorage)
	if r.MaxAllocatedStorage != nil && m.MaxStorageGiB == size { // that is how clients remove it
		m.MaxStorageGiB = 0
	}
	switch {
	case size < minStorageGiB || size > maxStorageGiB:
		return conflicting("Invalid storage size: %d. AllocatedStorage must be from %d to %d GiB.", size, minStorageGiB,
			maxStorageGiB)
	case size < m.StorageGiB:
		return conflicting("Invalid storage size: %d. The storage has %d GiB, and cannot shrink.", size, m.StorageGiB)
	case m.MaxStorageGiB != 0 && (m.MaxStorageGiB < size || m.MaxStorageGiB > maxStorageGiB):
		return conflicting("Max storage size must be greater than storage size, and at most %d GiB.", maxStorageGiB)
	}
	m.Pending.StorageGiB = size
	if size == m.StorageGiB {
		m.Pending.StorageGiB = 0
	}
	return setStorageType(m, r)
}

func setStorageType(m *rds.Member, r *request) error {
	kind := cmp.Or(query.Val(r.StorageType), m.StorageType)
	switch {
	case kind == "" && r.Iops != nil:
		kind = "io1"
	case kind == "":
		kind = "gp2"
	}
	if kind != m.StorageType {
		m.Throughput = 0
	}
	if !takesIOPS(kind) {
		m.IOPS = 0
	}
	m.StorageType = kind
	update(&m.IOPS, r.Iops)
	update(&m.Throughput, r.StorageThroughput)
	if kind == "gp3" {
		m.IOPS, m.Throughput = cmp.Or(m.IOPS, baseIOPS), cmp.Or(m.Throughput, baseThroughput)
	}
	switch {
	case !slices.Contains(storageTypes, kind):
		return invalid("Invalid storage type: %s", cloud.Clip(kind))
	case !takesIOPS(kind) && m.IOPS != 0:
		return conflicting("You can't specify IOPS for the storage type %s.", kind)
	case takesIOPS(kind) && (m.IOPS < minIOPS || m.IOPS > maxIOPS):
		return conflicting("The storage type %s needs Iops from %d to %d.", kind, minIOPS, maxIOPS)
	case m.Throughput != 0 && (kind != "gp3" || m.Throughput < baseThroughput || m.Throughput > maxThroughput):
		return conflicting("StorageThroughput needs the storage type gp3, and must be from %d to %d.", baseThroughput,
			maxThroughput)
	}
	return nil
}

func (s *server) describeValidModifications(
	ctx context.Context, rx store.Rx, in *wire.DescribeValidDBInstanceModificationsInput,
) (*wire.DescribeValidDBInstanceModificationsOutput, error) {
	d, m, err := s.openInstance(ctx, rx, *in.DBInstanceIdentifier)
	if err != nil {
		return nil, err
	}
	between := func(from, to int64) []wire.Range { return []wire.Range{{From: &from, To: &to, Step: new(int64(1))}} }
	valid := &wire.ValidDBInstanceModificationsMessage{SupportsDedicatedLogVolume: new(false)}
	for _, kind := range storageTypes {
		o := wire.ValidStorageOptions{StorageType: &kind, StorageSize: between(m.StorageGiB, maxStorageGiB),
			SupportsStorageAutoscaling: new(true)}
		if takesIOPS(kind) {
			o.ProvisionedIops = between(minIOPS, maxIOPS)
		}
		if kind == "gp3" {
			o.ProvisionedStorageThroughput = between(baseThroughput, maxThroughput)
		}
		if d.Cluster == nil {
			valid.Storage = append(valid.Storage, o)
		}
	}
	return &wire.DescribeValidDBInstanceModificationsOutput{ValidDBInstanceModificationsMessage: valid}, nil
}
