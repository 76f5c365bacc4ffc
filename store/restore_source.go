package store

import (
	"cmp"
	"database/sql"
	"encoding/json"
	"errors"
	"math"
	"strings"
	"time"

	"eucad/store/cloud"
	"eucad/store/sql/sqlite"
)

// A source is the backup or a replaced store, open for comparison. A store is often replaced because it is damaged, so
// each method reads what it can.
type source struct {
	c *sqlite.Conn
	lineage
	at      position
	written map[Kind]map[string]bool // the rows that the change feed names since the timeline began

	migrate func(t *table, body string) string // of a replaced store; see migrator
}

// eachRow scans each row of a query into dest, and calls visit.
func (s *source) eachRow(query string, dest []any, visit func(), args ...any) error {
	rows, err := s.c.Query(query, args...)
	if err != nil {
		return err
	}
	defer rows.Close()
	for rows.Next() {
		if err := rows.Scan(dest...); err != nil {
			return err
		}
		visit()
	}
	return rows.Err()
}

// setting returns a setting as it is stored, or "".
func (s *source) setting(key string) (value string, err error) {
	if err = s.c.Row(`SELECT value FROM setting WHERE key = ?`, key).Scan(&value); errors.Is(err, sql.ErrNoRows) {
		return "", nil
	}
	return value, err
}

func (s *source) jsonSetting(key string, into any) error {
	text, err := s.setting(key)
	if text == "" {
		return err
	}
	return json.Unmarshal([]byte(text), into)
}

// locate reads the lineage and the position.
func (s *source) locate(replaced bool) error {
	restored, err := s.setting(restoredSetting)
	if err := cmp.Or(err, s.jsonSetting(lineageSetting, &s.lineage)); err != nil {
		return err
	}
	if at, err := time.Parse(time.RFC3339, restored); err == nil && at.Unix() > s.Timeline {
		s.lineage = lineage{Timeline: at.Unix()} // an earlier release has restored it
	}
	s.at.Timeline = s.Timeline
	if s.c.Row(`SELECT 2 * COALESCE(MAX(rev), 0) FROM change`).Scan(&s.at.Step) != nil {
		s.at.Step = math.MaxInt64 // a store is rarely older than a backup of its timeline
	} else if replaced {
		s.at.Step++
	}
	if s.Ancestors == nil {
		s.Ancestors = map[int64]int64{}
	} else {
		s.readFeed()
	}
	s.Ancestors[s.Timeline] = s.at.Step
	return nil
}

// readFeed finds changes that the baseline cannot show, because a later change has undone them.
func (s *source) readFeed() {
	s.written = map[Kind]map[string]bool{}
	var lines string
	_ = s.eachRow(`SELECT lines FROM change WHERE rev > ?`, []any{&lines}, func() { // the baseline shows all others
		for line := range strings.SplitSeq(lines, "\n") {
			c := changeOf(line)
			if s.written[c.Kind] == nil {
				s.written[c.Kind] = map[string]bool{}
			}
			s.written[c.Kind][c.ID] = true
		}
	}, s.Start)
}

// descendsFrom reports whether the source has been in the state at p.
func (s *source) descendsFrom(p position) bool {
	step, ok := s.Ancestors[p.Timeline]
	return ok && step >= p.Step
}

// cloudSetting is random, sealed, set at a cloud's first start, and never changed.
const cloudSetting = "page-key"

// sameCloud reports whether s belongs to the backup's cloud, and whether that can be told at all.
func (s *source) sameCloud(backup *source, seal sealer) (same, known bool) {
	own, _ := s.setting(cloudSetting) // the access keys may be readable
	saved, _ := backup.setting(cloudSetting)
	if own != "" && saved != "" {
		own, err1 := SettingKey{seal}.Unseal(cloudSetting, own)
		saved, err2 := SettingKey{seal}.Unseal(cloudSetting, saved)
		if err1 == nil && err2 == nil {
			return own == saved, true
		}
	}
	var body []byte
	_ = s.eachRow(`SELECT body FROM access_key LIMIT 10`, []any{&body}, func() { // without a row, it is unknown
		var k cloud.AccessKey
		if Decode(body, &k) == nil {
			_, err := seal.open(k.Sealed, k.ID)
			same, known = same || err == nil, true
		}
	})
	return same, known
}

// A storedRow is a row as a source has it. The zero value stands for no row.
type storedRow struct {
	account, body string
	damaged       bool
}

// readRows returns the rows of a table by ID. complete says that it has no others.
func (s *source) readRows(p *RestorePolicy) (rows map[string]storedRow, complete bool) {
	rows = map[string]storedRow{}
	var id string
	var row storedRow
	dest, add := []any{&id, &row.account, &row.body}, func() { rows[id] = row }
	complete = s.eachRow(p.query, dest, add) == nil
	if p.table == nil {
		return rows, complete
	}
	// The index of IDs finds the rows behind a damaged page, and shows which of them were deleted.
	var missed []string
	err := s.eachRow(`SELECT id FROM `+string(p.Kind)+` ORDER BY id`, []any{&id}, func() {
		if _, ok := rows[id]; !ok {
			missed = append(missed, id)
		}
	})
	for _, id := range missed {
		rows[id] = storedRow{damaged: true}
		_ = s.eachRow(p.query+` WHERE id = ?`, dest, add, id) // or it stays damaged
	}
	return rows, complete || err == nil
}

// predates reports whether the source is from a release that lacked a table.
func (s *source) predates(kind Kind) (older bool) {
	err := s.c.Row(`SELECT NOT EXISTS (SELECT 1 FROM sqlite_schema WHERE name = ?)`, string(kind)).Scan(&older)
	return err == nil && older
}

// A version is what one source knows of a row.
type version struct {
	storedRow
	from *source
	asOf position // zero if the source has never heard of the row

	// inherited says that a restore has made it from the version at asOf, which may have granted more.
	inherited bool
}

// readVersions returns the rows of a table, and those that are known to be deleted.
func (s *source) readVersions(p *RestorePolicy) (all map[string]version, complete bool) {
	rows, complete := s.readRows(p)
	all = make(map[string]version, len(rows))
	for id, row := range rows {
		all[id] = version{storedRow: row, from: s, asOf: s.at}
	}
	var baseline []baselineGroup
	if s.Start > 0 && s.jsonSetting(baselineSetting+string(p.Kind), &baseline) != nil {
		return all, false
	}
	note := func(id string, asOf position) {
		if row, ok := rows[id]; ok || complete {
			all[id] = version{row, s, asOf, asOf != s.at}
		}
	}
	for _, group := range baseline {
		for id, digest := range group.Digests {
			// A write that has not even changed an ignored field is an owner who repeats a decision.
			body := rows[id].body
			repeated := s.written[p.Kind][id] && digestOf([]byte(body)) == group.Exact[id]
			if p.digest(body) == digest && !repeated {
				note(id, group.AsOf)
			} else {
				note(id, s.at)
			}
		}
	}
	for id := range s.written[p.Kind] {
		if p.table != nil && (p.ignored == nil || rows[id].body == "") { // the feed does not name the fields
			note(id, s.at)
		}
	}
	return all, complete
}
