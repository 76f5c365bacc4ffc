package series_test

import (
	"fmt"
	"math"
	"testing"
	"time"

	"eucad/store/module/series"
	"eucad/store/sql/sqldb"
	"eucad/store/traffic"
)

// copyJournal returns a function that inserts the journal's present rows again.
func (f *fixture) copyJournal() (putBack func()) {
	var rows [][]any
	f.must(f.db.Read(f.t.Context(), func(rx traffic.Rx) error {
		return rx.Each(func(r sqldb.Row) error {
			var generation, part int64
			var data []byte
			err := r.Scan(&generation, &part, &data)
			rows = append(rows, []any{generation, part, data})
			return err
		}, `SELECT generation, part, data FROM series_journal`)
	}))
	return func() {
		for _, row := range rows {
			f.exec(`INSERT INTO series_journal (generation, part, data) VALUES (?, ?, ?)`, row...)
		}
	}
}

func instanceLoad(id string) series.Query {
	q := load("AWS/EC2", "Sum")
	q.Dimensions = []series.Dimension{{Name: "InstanceId", Value: id}}
	return q
}

// A cloud with more sets than a save may apply spreads them over the minutes, in little memory, and loses no point.
func TestLargeCloudAppliesInTurns(t *testing.T) {
	t.Parallel()
	const instances, minutes = 320, 40
	f := newFixture(t)
	f.SetMaxApplied(instances / 16)
	for minute := range minutes {
		for i := range instances {
			f.must(f.Report(t.Context(), sample(fmt.Sprint("i-", i), f.Now(), float64(minute))))
		}
		f.pass(time.Minute)
		written := f.number(fmt.Sprint(`SELECT COUNT(*) FROM series_set WHERE written = `, f.Now().Unix()))
		if written > instances/5 {
			t.Errorf("minute %d has written %d sets", minute, written)
		}
		if each := f.Memory() / instances; each > 400 {
			t.Errorf("after minute %d, a set takes %d bytes", minute, each)
		}
	}
	if n := f.number(`SELECT COUNT(*) FROM series_chunk`); n < instances {
		t.Errorf("only %d chunks have bypassed the tails", n)
	}
	for range 2 {
		for i := 0; i < instances; i += 10 {
			points := f.evaluate(epoch, f.Now(), instanceLoad(fmt.Sprint("i-", i))).Points
			for minute := range minutes {
				if len(points) != minutes || points[minute].Value != float64(minute) {
					t.Fatalf("instance %d has the points %v", i, points)
				}
			}
		}
		f.restart()
	}
}

func TestJournalKeepsValuesExactly(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	values := []float64{0, 7, 0.001, 12.345, -0.25, math.Pi, 1 << 53, 1<<53 - 1, 1e100}
	for i, v := range values {
		f.must(f.Report(t.Context(), sample(fmt.Sprint("i-", i), epoch, v)))
	}
	f.advance(time.Minute)
	f.must(f.Stop(t.Context()))
	f.restart()
	for i, v := range values {
		f.want(fmt.Sprint(v), instanceLoad(fmt.Sprint("i-", i)))
	}
}

func TestDamagedJournalIsAGap(t *testing.T) {
	t.Parallel()
	for name, damage := range map[string]string{
		"a changed row": `UPDATE series_journal SET checksum = checksum + 1 WHERE generation = 2`,
		"a missing row": `DELETE FROM series_journal WHERE generation = 2`,
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			for range 3 {
				f.must(f.Report(t.Context(), sample("i-1", f.Now(), 1)))
				f.advance(time.Minute)
				f.must(f.Stop(t.Context()))
			}
			f.exec(damage)
			f.restart()
			f.pass(0)
			f.want("1? -? -?", instanceLoad("i-1"))
			if n := f.number(`SELECT COUNT(*) FROM series_journal`); n != 0 {
				t.Errorf("%d rows remain in the journal", n)
			}
		})
	}
}

// Version 0.11.0 has blocks in its journal, and its marks by source.
func TestJournalOfBlocks(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.exec(`INSERT INTO series_state (id, body) VALUES (1, ?)`, fmt.Sprintf(
		`{"Generation":1,"Saved":"2030-01-01T00:01:00Z","Stopped":true,"Marks":{"i-1":{"n":%d,"b":1}}}`, epoch.Unix()/60))
	f.exec(`INSERT INTO series_journal (generation, part, data) VALUES (1, 0, ?)`,
		series.BlockRow(sample("i-1", epoch, 3)))
	f.advance(time.Minute)
	f.restart()
	for range 2 {
		f.must(f.Report(t.Context(), sample("i-1", epoch, 3)))
		f.want("3", load("AWS/EC2", "Sum"))
		f.want("3", instanceLoad("i-1"))
		f.pass(0)
	}
	if n := f.number(`SELECT COUNT(*) FROM series_journal`); n != 0 {
		t.Errorf("%d rows remain in the journal", n)
	}
}
