package control

import (
	"cmp"
	"context"

	"eucad/store"
	"eucad/store/module/rds"
	"eucad/store/object"
)

// A neededLog is the pieces of a chain that restores to a time may ask for.
type neededLog struct {
	arn        string // of its database
	first, end uint64
}

// MissingPieces returns how many pieces the archived log of each database lacks, by ARN. It does not read them.
func MissingPieces(
	ctx context.Context, read func(context.Context, func(store.Rx) error) error, objects *object.Store,
) (map[string]uint64, error) {
	before, err := neededLogs(ctx, read)
	absent := map[string]uint64{}
	for prefix, log := range before {
		absent[prefix] = log.end - log.first
		err = cmp.Or(err, objects.Folder(rds.Folder).Scan(ctx, prefix, prefix, func(v object.Version) bool {
			if n := pieceNumber(v.Name); n >= log.first && n < log.end {
				absent[prefix]--
			}
			return true
		}))
	}
	after, afterErr := neededLogs(ctx, read)
	missing := map[string]uint64{}
	for prefix := range absent {
		if log, ok := after[prefix]; ok && log.first == before[prefix].first && absent[prefix] > 0 { // or they have expired
			missing[log.arn] += absent[prefix]
		}
	}
	return missing, cmp.Or(err, afterErr)
}

// neededLogs returns them by chainPrefix.
func neededLogs(
	ctx context.Context, read func(context.Context, func(store.Rx) error) error,
) (map[string]neededLog, error) {
	all := map[string]neededLog{}
	return all, read(ctx, func(rx store.Rx) error {
		databases, err := rds.Databases.All(ctx, rx)
		for _, d := range databases {
			snapshots, listErr := rds.SnapshotsOf(d.AccountID, d.ID).All(ctx, rx)
			err = cmp.Or(err, listErr)
			for _, s := range snapshots {
				prefix, end := chainPrefix(d.AccountID, d.ID, s.Chain), chainOf(&d, archive{}, s.Chain).Pieces
				if log, seen := all[prefix]; isBase(&s) && !s.IsManual() && s.Piece < end && (!seen || s.Piece < log.first) {
					all[prefix] = neededLog{d.ARN(), s.Piece, end}
				}
			}
		}
		return err
	})
}
