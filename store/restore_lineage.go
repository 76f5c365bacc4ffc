package store

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"maps"
	"reflect"
	"slices"
)

// Each restore starts a timeline, as in PostgreSQL. The newest store is not always the best informed: after the
// restore of a wrong backup it lacks rows that nobody has deleted, and has old versions of others. So a restored store
// records two things in its settings. Its lineage says from which states it descends. Its baseline says how each row
// looked when the timeline began, and how recent that knowledge was. A row that differs from the baseline was changed
// in this timeline; any other is only as recent as the baseline says.
const (
	lineageSetting  = "lineage"
	baselineSetting = "baseline/" // and the Kind
)

// A position orders the states of a cloud's stores.
type position struct {
	Timeline int64 // 0 before the first restore; then about the restore's Unix time

	// Step is twice the revision, plus one for a replaced store. That is newer than a backup of the same revision,
	// because some writes make no revision.
	Step int64
}

func (p position) compare(other position) int {
	return cmp.Or(cmp.Compare(p.Timeline, other.Timeline), cmp.Compare(p.Step, other.Step))
}

func later(a, b position) position {
	if a.compare(b) < 0 {
		return b
	}
	return a
}

// A lineage describes the origin of a store. One that 0.11.0 or earlier has restored has only a Timeline.
type lineage struct {
	Timeline  int64
	Start     int64           // the revision at the end of the restore
	Ancestors map[int64]int64 // by timeline, the Step of the backup from which it descends
	Replaced  *position       // of the store that the restore has replaced; nil if that was lost
}

// A baselineGroup holds the rows of a table that were known as of one position.
type baselineGroup struct {
	AsOf    position
	Digests map[string]string // by ID; "" for a row that is known to be deleted

	// Exact holds digests that include the ignored fields, if the table has any.
	Exact map[string]string `json:",omitempty"`
}

// digest identifies a version of a row.
func (p *RestorePolicy) digest(body string) string {
	if body == "" {
		return ""
	}
	text := []byte(body)
	if p.ignored != nil {
		if row, err := p.decode(body); err == nil {
			for _, name := range p.ignored {
				reflect.ValueOf(row).Elem().FieldByName(name).SetZero()
			}
			text, _ = json.Marshal(row) // it has just been decoded
		}
	}
	return digestOf(text)
}

func digestOf(text []byte) string {
	sum := sha256.Sum256(text)
	return base64.RawStdEncoding.EncodeToString(sum[:9])
}

// saveBaseline records the rows with which a table begins the new timeline.
func (r *Restoration) saveBaseline(ctx context.Context, c *comparison, rows map[string]storedRow) error {
	byPosition := map[position]baselineGroup{}
	for id, asOf := range c.asOf {
		body := rows[id].body
		if d := c.differences[id]; d != nil && d.broughtBack {
			asOf = position{Timeline: r.history.nextTimeline(r.now)} // the operator has decided
		} else if body == "" && (d == nil || d.newest != "") {
			continue // it was dropped, not deleted
		}
		group, ok := byPosition[asOf]
		if !ok {
			group = baselineGroup{asOf, map[string]string{}, map[string]string{}}
			byPosition[asOf] = group
		}
		group.Digests[id] = c.digest(body)
		if c.ignored != nil && body != "" {
			group.Exact[id] = digestOf([]byte(body))
		}
	}
	groups := slices.SortedFunc(maps.Values(byPosition), func(a, b baselineGroup) int { return a.AsOf.compare(b.AsOf) })
	return r.putJSONSetting(ctx, baselineSetting+string(c.Kind), groups)
}

// saveLineage starts the new timeline. It must follow the restore's last write to a row.
func (r *Restoration) saveLineage(ctx context.Context) error {
	h := r.history
	rev, err := r.Rev(ctx)
	if err != nil {
		return err
	}
	l := lineage{Timeline: h.nextTimeline(r.now), Start: int64(rev) + int64(r.c.changed), Ancestors: h.backup.Ancestors}
	if h.current != nil {
		l.Replaced = &h.current.at
	}
	return r.putJSONSetting(ctx, lineageSetting, l)
}

func (tx Tx) putJSONSetting(ctx context.Context, key string, value any) error {
	text, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return tx.PutSetting(ctx, key, string(text))
}
