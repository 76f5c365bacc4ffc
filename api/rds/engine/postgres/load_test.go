package postgres

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"eucad/api/rds/engine"
	"eucad/api/rds/engine/enginetest"
	"eucad/scripts/tier"
)

// A commit is one that the server has acknowledged, with the times of its request and its answer.
type commit struct {
	row          string
	asked, known time.Time
}

func TestCommitsUnderLoad(t *testing.T) {
	tier.Require(t, tier.Databases)
	p := suite(t).Primary(t)
	var mu sync.Mutex
	var history []commit
	var writers sync.WaitGroup
	defer writers.Wait()
	defer p.Kill()
	for writer := range 4 {
		c, err := p.Login()
		check(t, err)
		writers.Go(func() {
			defer c.Close()
			for n := writer; ; n += 4 {
				asked := time.Now()
				if c.Exec(t.Context(), fmt.Sprintf("INSERT INTO t VALUES (%d)", n)) != nil {
					return
				}
				mu.Lock()
				history = append(history, commit{fmt.Sprint(n), asked, time.Now()})
				mu.Unlock()
			}
		})
	}
	progress := func() {
		count := func() int {
			mu.Lock()
			defer mu.Unlock()
			return len(history)
		}
		start := count()
		enginetest.Eventually(t, "clients commit", func() bool { return count() > start+500 })
	}

	progress()
	restored := p.Copy("restored", false)
	progress()
	until := time.Now()
	progress()
	log := p.Archive()
	standby := p.Replica("standby", true)
	p.Settings.Standby = "standby"
	p.Apply()
	p.Await("in sync", func(s engine.State) bool { return s.StandbyHasAll })
	p.Kill()
	writers.Wait()

	check(t, standby.Promote(t.Context()))
	check(t, restored.Replay(t.Context(), restored.Settings, log, until))
	restored.Open()
	rows := func(s *enginetest.Server) func(string) bool {
		all := slices.Sorted(strings.FieldsSeq(s.Query("SELECT n FROM t")))
		return func(row string) bool {
			_, found := slices.BinarySearch(all, row)
			return found
		}
	}
	onStandby, onRestored := rows(standby), rows(restored)
	for _, c := range history {
		if !onStandby(c.row) {
			t.Fatalf("the standby lacks %+v", c)
		}
		if has := onRestored(c.row); has && c.asked.After(until) || !has && c.known.Before(until) {
			t.Fatalf("whether a restore to %s has %+v: %t", until, c, has)
		}
	}
}
