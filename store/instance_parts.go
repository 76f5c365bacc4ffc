package store

import (
	"context"
	"slices"
)

// These readers return sorted ids, for callers that may already have the rows.

// VolumeIDsOfInstance returns the ids of what VolumesOfInstance returns.
func (rx Rx) VolumeIDsOfInstance(ctx context.Context, instance string) ([]string, error) {
	if ids, ok := rx.c.preloaded.childIDs(KindVolume, KindInstance, instance); ok {
		return ids, nil
	}
	return rx.sortedIDs(ctx, `SELECT id FROM volume WHERE instance_id = ?1 AND instance_id <> ''
		UNION ALL SELECT volume_id FROM volume_sharer WHERE instance_id = ?1`, instance)
}

// InterfaceIDsOfInstance returns the ids of what InterfacesOfInstance returns.
func (rx Rx) InterfaceIDsOfInstance(ctx context.Context, instance string) ([]string, error) {
	if ids, ok := rx.c.preloaded.childIDs(KindInterface, KindInstance, instance); ok {
		return ids, nil
	}
	return rx.sortedIDs(ctx, `SELECT id FROM interface WHERE instance_id = ? AND instance_id <> ''`, instance)
}

// AddressIDsOfInterface returns the ids of what AddressesOfInterface returns.
func (rx Rx) AddressIDsOfInterface(ctx context.Context, id string) ([]string, error) {
	if ids, ok := rx.c.preloaded.childIDs(KindAddress, KindInterface, id); ok {
		return ids, nil
	}
	return rx.sortedIDs(ctx, `SELECT id FROM address WHERE interface_id = ? AND interface_id <> ''`, id)
}

// sortedIDs sorts in Go: for a few rows, SQLite's sorter costs more than the query.
func (rx Rx) sortedIDs(ctx context.Context, query string, args ...any) ([]string, error) {
	ids, err := rx.texts(ctx, query, args...)
	slices.Sort(ids)
	return slices.Compact(ids), err
}
