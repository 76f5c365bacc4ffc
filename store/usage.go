package store

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"strings"
	"time"

	"eucad/store/clock"
	"eucad/store/cloud"
	"eucad/store/usage"
)

// A meter measures for how long things are used: by what passes while the store is open, and by
// the clock on the wall in between.
type meter struct {
	clock  clock.Clock
	opened time.Time    // by the clock's Now
	first  int64        // its reading then
	last   usage.Moment // of the last row of events; the writer's
}

const (
	// markEvery is after what time a commit notes the meter's reading though nothing else happens: so
	// much more than was is taken for time without a front end after a crash.
	markEvery = time.Minute

	// awayMost bounds what counts of that time. Beyond it a clock that was wrong is more likely.
	awayMost = 7 * 24 * time.Hour
)

// after returns the present moment, as it follows on the last one that is stored.
func (m *meter) after(last usage.Moment) usage.Moment {
	return usage.Moment{
		At:   m.first + clock.Since(m.clock, m.opened).Milliseconds(),
		Wall: m.clock.Wall().UnixMilli(),
		Away: max(m.first-last.At, 0),
	}
}

// openMeter goes on from the last reading. Without one it begins, with all that there is.
func (db *DB) openMeter(ctx context.Context, c *conn) error {
	m := &db.meter
	// Its milliseconds begin with those of the wall, or each restart would lose the part of one.
	wall := db.clock.Wall()
	m.clock, m.opened = db.clock, db.clock.Now().Add(-time.Duration(wall.Nanosecond())%time.Millisecond)
	err := c.queryRow(ctx, `SELECT at, wall FROM usage_event ORDER BY seq DESC LIMIT 1`).Scan(&m.last.At, &m.last.Wall)
	if !errors.Is(err, sql.ErrNoRows) {
		m.first = m.last.At + min(max(wall.UnixMilli()-m.last.Wall, 0), awayMost.Milliseconds())
		return err
	}
	if err := (Tx{Rx{c: c}}).meterAll(ctx); err != nil {
		return err
	}
	c.mark = true
	m.last, err = m.keep(ctx, c)
	return err
}

// keep writes the events of the open batch, and returns the last moment that is stored then.
func (m *meter) keep(ctx context.Context, c *conn) (usage.Moment, error) {
	now, lines := m.after(m.last), string(c.used)
	due := c.changed > 0 && (now.At-m.last.At >= markEvery.Milliseconds() || now.SetSince(m.last))
	if lines == "" && !c.mark && !due {
		return m.last, nil
	}
	c.used, c.mark = nil, false
	return now, c.exec(ctx, `INSERT INTO usage_event (at, wall, away, lines) VALUES (?, ?, ?, ?)`, now.At, now.Wall,
		now.Away, lines)
}

// Meter notes an event of usage, which counts if the transaction does. Those of rows and their
// tags are noted when these are written.
func (tx Tx) Meter(e usage.Event) {
	b, _ := json.Marshal(e) // of texts and numbers
	tx.c.used = append(append(tx.c.used, b...), '\n')
}

// MarkMeter notes the meter's reading: until now there was a front end.
func (tx Tx) MarkMeter() { tx.c.mark = true }

// metered has rows count as so much of a kind for as long as they are so.
func (t *Table[T]) metered(holds func(*T) (usage.Kind, int64)) *Table[T] {
	t.holds = holds
	return t
}

func (t *Table[T]) meter(tx Tx, w writing, v *T) {
	if t.holds == nil {
		return
	}
	e := usage.Event{Op: usage.Deleted}
	if e.ID, e.Account = t.key(v); w != deleting {
		e.Op = usage.Holds
		e.Kind, e.N = t.holds(v)
	}
	tx.Meter(e)
}

// meterAll notes all rows as they are.
func (tx Tx) meterAll(ctx context.Context) error {
	for _, n := range registry {
		if err := n.meterAll(ctx, tx); err != nil {
			return err
		}
	}
	return nil
}

func (t *Table[T]) meterAll(ctx context.Context, tx Tx) error {
	if t.holds == nil {
		return nil
	}
	all, err := t.All(ctx, tx)
	for i := range all {
		t.meter(tx, adding, &all[i])
		id, account := t.key(&all[i])
		tags, err := tx.Tags(ctx, account, "", id)
		if err != nil {
			return err
		}
		for _, tag := range tags {
			tx.meterTag(usage.Tagged, account, tag)
		}
	}
	return err
}

// meterTag notes a tag that comes or goes, if its resource is metered.
func (tx Tx) meterTag(op usage.Op, account string, t cloud.Tag) {
	switch prefix, _, _ := strings.Cut(t.ResourceID, "-"); prefix {
	case "i", "vol", "snap", "eipalloc":
		tx.Meter(usage.Event{Op: op, Account: account, ID: t.ResourceID, Key: t.Key, Value: t.Value})
	}
}

func instanceHolds(i *cloud.Instance) (usage.Kind, int64) {
	if i.State == cloud.Terminated {
		return usage.Kind{}, 0
	}
	return usage.Kind{What: usage.Instance, Type: i.Type, Zone: i.Zone, State: string(i.State), CPUs: i.CPUs,
		MemoryMiB: i.MemoryMiB, Unsure: i.Impaired && i.State != cloud.Stopped}, 1
}

func volumeHolds(v *cloud.Volume) (usage.Kind, int64) {
	if v.Type == cloud.InstanceStore || v.State == cloud.VolumeDeleting || v.State == cloud.VolumeError {
		return usage.Kind{}, 0
	}
	return usage.Kind{What: usage.Volume, Type: v.Type, Zone: v.Zone}, v.SizeGiB
}

func snapshotHolds(s *cloud.Snapshot) (usage.Kind, int64) {
	if s.State != cloud.SnapshotCompleted {
		return usage.Kind{}, 0
	}
	return usage.Kind{What: usage.Snapshot}, s.SizeGiB
}

func addressHolds(a *cloud.Address) (usage.Kind, int64) {
	if a.InterfaceID == "" {
		return usage.Kind{What: usage.Address, State: usage.Idle}, 1
	}
	return usage.Kind{What: usage.Address, State: usage.InUse}, 1
}
