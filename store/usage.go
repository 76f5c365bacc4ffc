package store

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"strings"
	"time"

	"eucad/store/base/clock"
	"eucad/store/cloud"
	"eucad/store/cloud/usage"
)

// A meter measures for how long things are used: by what passes while the store is open, and by
// the clock on the wall in between.
type meter struct {
	clock  clock.Clock
	opened time.Time    // by the clock's Now
	first  int64        // its reading then
	last   usage.Moment // of the last row of events; the writer's

	refusals refusals
}

const (
	// markEvery is after what time a commit notes the meter's reading though nothing else happens: so
	// much more than was is taken for time without a front end after a crash.
	markEvery = time.Minute

	// awayMost is the longest such time that counts. Beyond it a wrong clock is more likely, and nobody is charged.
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
		m.first = m.last.At
		if away := wall.UnixMilli() - m.last.Wall; away > 0 && away <= awayMost.Milliseconds() {
			m.first += away
		}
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

// MeterSpotPrice records the hourly price that running Spot instances of a type and zone pay from now on.
func (tx Tx) MeterSpotPrice(zone, instanceType string, price float64) {
	tx.Meter(usage.Event{Op: usage.Priced, Kind: usage.Kind{Type: instanceType, Zone: zone}, Price: price})
}

func (t *table) meter(tx Tx, w Writing, v any) {
	if t.holds == nil {
		return
	}
	e := usage.Event{Op: usage.Deleted}
	if w != Deleting {
		e = t.holds(v)
	}
	e.ID, e.Account = t.key(v)
	tx.Meter(e)
}

// meterAll notes all rows as they are.
func (tx Tx) meterAll(ctx context.Context) error {
	for _, n := range tablesOf(tx.c.modules) {
		if err := n.meterAll(ctx, tx); err != nil {
			return err
		}
	}
	return tx.meterSpotPrices(ctx)
}

// meterSpotPrices notes the current Spot prices.
func (tx Tx) meterSpotPrices(ctx context.Context) error {
	rows, err := tx.c.query(ctx, `SELECT zone, type, price FROM spot_price
		WHERE (type, zone, at) IN (SELECT type, zone, MAX(at) FROM spot_price GROUP BY type, zone) ORDER BY type, zone`)
	if err != nil {
		return err
	}
	defer rows.Close()
	for rows.Next() {
		var zone, instanceType string
		var price int64
		if err := rows.Scan(&zone, &instanceType, &price); err != nil {
			return err
		}
		tx.MeterSpotPrice(zone, instanceType, float64(price)/1e6)
	}
	return rows.Err()
}

func (t *table) meterAll(ctx context.Context, tx Tx) error {
	if t.holds == nil {
		return nil
	}
	out, l := t.newList()
	err := t.every(ctx, tx, out)
	for i := range l.Len() {
		t.meter(tx, Adding, l.at(i))
		if t.tags != nil {
			t.meterOwnTags(tx, nil, l.at(i))
			continue
		}
		id, account := t.key(l.at(i))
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

// meterOwnTags notes how the tags in the row v differ from old.
func (t *table) meterOwnTags(tx Tx, old map[string]string, v any) {
	id, account := t.key(v)
	tags := t.tags(v)
	for key, value := range tags {
		if was, ok := old[key]; !ok || was != value {
			tx.Meter(usage.Event{Op: usage.Tagged, Account: account, ID: id, Key: key, Value: value})
		}
	}
	for key := range old {
		if _, ok := tags[key]; !ok {
			tx.Meter(usage.Event{Op: usage.Untagged, Account: account, ID: id, Key: key})
		}
	}
}

// meterTag notes a tag that comes or goes, if its resource is metered.
func (tx Tx) meterTag(op usage.Op, account string, t cloud.Tag) {
	switch prefix, _, _ := strings.Cut(t.ResourceID, "-"); prefix {
	case "i", "vol", "snap", "eipalloc", "cr", "h":
		tx.Meter(usage.Event{Op: op, Account: account, ID: t.ResourceID, Key: t.Key, Value: t.Value})
	}
}

func instanceHolds(i *cloud.Instance) usage.Event {
	e := usage.Event{Health: instanceHealth(i)}
	if i.State == cloud.Terminated {
		return e
	}
	e.N, e.Kind = 1, usage.Kind{What: usage.Instance, Type: i.Type, Zone: i.Zone, State: string(i.State), CPUs: i.CPUs,
		MemoryMiB: i.MemoryMiB, Devices: i.Devices.Count, Unsure: i.Impaired && i.State != cloud.Stopped}
	switch e.In = i.InReservation(); {
	case i.IsSpot():
		e.Market, e.In = usage.Spot, ""
	case i.Tenancy.Host:
		if e.Market, e.In = usage.DedicatedHost, ""; i.Holds() {
			e.In = i.Tenancy.HostID
		}
	case e.In != "" && i.Reserved.Block:
		e.Market = usage.CapacityBlock
	case e.In != "":
		e.Market = usage.CapacityReservation
	}
	return e
}

func volumeHolds(v *cloud.Volume) usage.Event {
	if v.Type == cloud.InstanceStore || v.State == cloud.VolumeDeleting || v.State == cloud.VolumeError {
		return usage.Event{}
	}
	return usage.Event{Kind: usage.Kind{What: usage.Volume, Type: v.Type, Zone: v.Zone}, N: v.SizeGiB}
}

func snapshotHolds(s *cloud.Snapshot) usage.Event {
	if s.State != cloud.SnapshotCompleted || s.AccountID == "" { // nobody pays for a published image
		return usage.Event{}
	}
	return usage.Event{Kind: usage.Kind{What: usage.Snapshot}, N: s.SizeGiB}
}

func addressHolds(a *cloud.Address) usage.Event {
	if a.InterfaceID == "" {
		return usage.Event{Kind: usage.Kind{What: usage.Address, State: usage.Idle}, N: 1}
	}
	return usage.Event{Kind: usage.Kind{What: usage.Address, State: usage.InUse}, N: 1}
}
