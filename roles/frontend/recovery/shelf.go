package recovery

import (
	"context"
	"slices"
	"sync"
	"time"

	"eucad/api/console/restore"
	"eucad/store/backup"
	"eucad/store/module/ec2"
)

const (
	relistAfter = 10 * time.Second // pages refresh themselves more often
	maxUnpacked = 3                // backups whose contents are remembered
)

// A shelf remembers what the scheduled target has, because listing a backup's contents unpacks its store.
type shelf struct {
	dir, target string

	listMu  sync.Mutex
	listed  time.Time
	entries []backup.Entry
	failure error

	unpackMu sync.Mutex
	unpacked []unpacked // oldest first
}

type unpacked struct {
	path  string
	items map[string][]restore.Item // by account
}

// backups returns those that may have volumes, newest first.
func (s *shelf) backups(ctx context.Context) ([]backup.Entry, error) {
	s.listMu.Lock()
	defer s.listMu.Unlock()
	if time.Since(s.listed) > relistAfter {
		all, err := backup.Entries(ctx, s.dir, s.target, "")
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		s.listed, s.failure = time.Now(), err
		s.entries = slices.DeleteFunc(all, func(e backup.Entry) bool {
			return e.Rehearsal || e.Kind != backup.KindFull && e.Kind != backup.KindIncomplete
		})
	}
	return s.entries, s.failure
}

// contents returns the path of a backup, and what an account has in it.
func (s *shelf) contents(ctx context.Context, made time.Time, account string) (string, []restore.Item, error) {
	all, err := s.backups(ctx)
	n := slices.IndexFunc(all, func(e backup.Entry) bool { return e.Time.Equal(made) })
	if err != nil {
		return "", nil, err
	} else if n < 0 {
		return "", nil, refuse("This backup no longer exists.")
	}
	path := all[n].Path
	s.unpackMu.Lock()
	defer s.unpackMu.Unlock()
	if n := slices.IndexFunc(s.unpacked, func(u unpacked) bool { return u.path == path }); n >= 0 {
		return path, s.unpacked[n].items[account], nil
	}
	listed, _, err := backup.Contents(ctx, s.dir, path, "")
	if err != nil {
		return "", nil, err
	}
	u := unpacked{path, map[string][]restore.Item{}}
	for _, e := range listed {
		if e.Kind == "volume" || e.Kind == ec2.InstanceItem.Noun {
			u.items[e.AccountID] = append(u.items[e.AccountID],
				restore.Item{ID: e.ID, Name: e.Name, Kind: e.Kind, Instance: e.Instance, Device: e.Device, Data: e.Data})
		}
	}
	s.unpacked = append(s.unpacked[max(0, len(s.unpacked)+1-maxUnpacked):], u)
	return path, u.items[account], nil
}
