package ec2

import (
	"context"
	"slices"

	"eucad/store"
)

// These readers return sorted ids, for callers that may already have the rows.

// VolumeIDsOfInstance returns the ids of what VolumesOfInstance returns.
func VolumeIDsOfInstance(ctx context.Context, rx store.Rx, instance string) ([]string, error) {
	if ids, ok := preloadedOf(rx).childIDs(KindVolume, KindInstance, instance); ok {
		return ids, nil
	}
	return sortedIDs(ctx, rx, `SELECT id FROM volume WHERE instance_id = ?1 AND instance_id <> ''
		UNION ALL SELECT volume_id FROM volume_sharer WHERE instance_id = ?1`, instance)
}

// InterfaceIDsOfInstance returns the ids of what InterfacesOfInstance returns.
func InterfaceIDsOfInstance(ctx context.Context, rx store.Rx, instance string) ([]string, error) {
	if ids, ok := preloadedOf(rx).childIDs(KindInterface, KindInstance, instance); ok {
		return ids, nil
	}
	return sortedIDs(ctx, rx, `SELECT id FROM interface WHERE instance_id = ? AND instance_id <> ''`, instance)
}

// AddressIDsOfInterface returns the ids of what AddressesOfInterface returns.
func AddressIDsOfInterface(ctx context.Context, rx store.Rx, id string) ([]string, error) {
	if ids, ok := preloadedOf(rx).childIDs(KindAddress, KindInterface, id); ok {
		return ids, nil
	}
	return sortedIDs(ctx, rx, `SELECT id FROM address WHERE interface_id = ? AND interface_id <> ''`, id)
}

// sortedIDs sorts in Go: for a few rows, SQLite's sorter costs more than the query.
func sortedIDs(ctx context.Context, rx store.Rx, query string, args ...any) ([]string, error) {
	ids, err := rx.Column(ctx, query, args...)
	slices.Sort(ids)
	return slices.Compact(ids), err
}
