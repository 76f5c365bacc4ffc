package enginetest

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"eucad/api/rds/engine"
)

// Run tests what every engine must do.
func (s Suite) Run(t *testing.T) {
	t.Run("Life", s.testLife)
	t.Run("Parameters", s.testParameters)
	t.Run("Replay", s.testReplay)
	t.Run("DroppedDatabase", s.testDroppedDatabase)
	t.Run("Standby", s.testStandby)
	t.Run("Failover", s.testFailover)
}

func (s Suite) testLife(t *testing.T) {
	p, ctx := s.Primary(t), t.Context()
	p.Insert(1)
	check(t, p.Start(ctx, p.Settings)) // it runs already

	c := p.client()
	defer c.Close()
	p.Await("serving one client", func(s engine.State) bool { return s.Connections == 1 && !s.Replica })
	p.Kill()
	if n := signal(p.Host, 0); n > 0 || p.Running() || c.Exec(ctx, "SELECT 1") == nil {
		t.Fatalf("the engine is alive after Kill, with %d processes", n)
	}

	p.Settings.Open = false
	check(t, p.Start(ctx, p.Settings))
	if _, err := p.Login(); err == nil {
		t.Fatal("a client was admitted without Open")
	}
	p.Open()
	p.Has("1")

	old := p.password
	p.Settings.Password = "the second password"
	p.Apply()
	if _, err := s.Connect(ctx, p.Address(), p.Settings.MasterUser, old, p.Settings.Database); err == nil {
		t.Error("the old password still works")
	}
	check(t, p.Stop(ctx))
	if p.Running() {
		t.Fatal("the engine runs after Stop")
	}
	p.Open()
	p.Has("1")
	for _, secret := range []string{old, p.password, p.Settings.Secret} {
		if strings.Contains(p.Logs(), secret) {
			t.Errorf("the logs contain %q", secret)
		}
	}
}

func (s Suite) testParameters(t *testing.T) {
	p, ctx := s.Primary(t), t.Context()
	initial := p.Query(s.Show)
	for _, tt := range []struct {
		parameters     map[string]string
		want, rejected string
	}{
		{map[string]string{s.Parameter: s.Value}, s.Value, ""},
		{nil, initial, ""},
		{map[string]string{s.Parameter: "nonsense"}, initial, s.Parameter},
		{map[string]string{s.Parameter: s.Value, "no_such_parameter": "1"}, s.Value, "no_such_parameter"},
	} {
		p.Settings.Parameters = tt.parameters
		rejected, err := p.Configure(ctx, p.Settings)
		check(t, err)
		if got := p.Query(s.Show); got != tt.want || strings.Join(rejected, " ") != tt.rejected {
			t.Errorf("%v: shows %q and rejects %q, want %q and %q", tt.parameters, got, rejected, tt.want, tt.rejected)
		}
	}

	check(t, p.Stop(ctx))
	p.Settings.Open, p.Settings.Parameters = false, map[string]string{s.Parameter: "nonsense"}
	err := p.Start(ctx, p.Settings)
	if err == nil || !strings.Contains(strings.ReplaceAll(err.Error(), "-", "_"), s.Parameter) || p.Running() {
		t.Fatalf("Start with a bad parameter returned %v, and Running is %t", err, p.Running())
	}
	p.Settings.Parameters[s.Parameter] = s.Value
	p.Open()
	if got := p.Query(s.Show); got != s.Value {
		t.Errorf("after a start, %s is %q, want %q", s.Parameter, got, s.Value)
	}
}

func (s Suite) testReplay(t *testing.T) {
	p := s.Primary(t)
	p.Insert(1)
	before := time.Now()
	p.Insert(2)
	early, late, none, torn := p.Copy("early", false), p.Copy("late", false), p.Copy("none", false), p.Copy("torn", false)
	old := p.Copy("old", false)
	p.Insert(3)
	middle := time.Now()
	p.Insert(4)
	check(t, p.Stop(t.Context())) // which may start another file
	p.Open()
	p.Insert(5)
	withFive := p.logFiles()
	p.Insert(6)

	// It ends within the transaction of the last row.
	tornLog, last := p.Archive(), withFive[len(withFive)-1]
	check(t, os.Truncate(filepath.Join(tornLog, last.Name), last.Size+30))

	future := time.Now().Add(time.Hour)
	for _, tt := range []struct {
		*Server
		log   string
		until time.Time
		want  string
	}{
		{early, p.Archive(), middle, "1 2 3"},
		{late, p.Archive(), future, "1 2 3 4 5 6"},
		{none, tempDir(t), future, "1 2"},
		{torn, tornLog, future, "1 2 3 4 5"},
		{old, p.Archive(), before, "1 2"},
	} {
		interrupted, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		tt.Replay(interrupted, tt.Settings, tt.log, tt.until) // it may or may not get far
		cancel()
		for range 2 {
			tt.Kill()
			check(t, tt.Replay(t.Context(), tt.Settings, tt.log, tt.until))
		}
		tt.Open()
		tt.Has(tt.want)
		tt.Insert(9)
		check(t, tt.Stop(t.Context()))
	}

	idle := p.logFiles()
	p.Apply()
	p.state()
	check(t, p.Release(t.Context(), idle[len(idle)-1]))
	if got := p.logFiles(); !slices.ContainsFunc(got, func(f engine.LogFile) bool { return f.Name == last.Name }) {
		t.Errorf("after Release, the log is %v, without %s", got, last.Name)
	}
}

func (s Suite) testDroppedDatabase(t *testing.T) {
	p := s.Primary(t)
	p.Exec("CREATE DATABASE other")
	restored := p.Copy("restored", false)
	p.Insert(1)
	until := time.Now()
	p.Exec("DROP DATABASE other")
	check(t, restored.Replay(t.Context(), restored.Settings, p.Archive(), until))
	restored.Open()
	restored.Has("1")
	c, err := s.Connect(t.Context(), restored.Address(), p.Settings.MasterUser, p.password, "other")
	check(t, err)
	c.Close()
}

// waiting starts a commit that must wait for the standby, and returns its result.
func (s *Server) waiting(n int) <-chan error {
	s.t.Helper()
	c, result := s.client(), make(chan error, 1)
	go func() {
		defer c.Close()
		result <- c.Exec(s.t.Context(), insertion(n))
	}()
	s.Await("waiting for its standby", func(s engine.State) bool { return s.Waiting || len(result) > 0 })
	if len(result) > 0 {
		s.t.Fatalf("the commit of %d has not waited, and returned %v", n, <-result)
	}
	return result
}

// await names a standby, and waits until it has everything.
func (s *Server) await(standby *Server) {
	s.t.Helper()
	s.Settings.Standby = standby.Settings.Server
	s.Apply()
	s.Await("in sync", func(s engine.State) bool { return s.StandbyConnected && s.StandbyHasAll })
}

func (s Suite) testStandby(t *testing.T) {
	p, ctx := s.Primary(t), t.Context()
	standby, reader := p.Replica("standby", true), p.Replica("reader", false)
	c := reader.client()
	if c.Exec(ctx, insertion(0)) == nil {
		t.Error("a replica has taken a write")
	}
	c.Close()
	standby.Settings.CatchingUp = true
	standby.Apply()
	standby.Await("up to date", func(s engine.State) bool { return s.Received })
	standby.Settings.CatchingUp = false
	standby.Apply()
	p.await(standby)
	confirmed := p.state().Acknowledged
	p.Insert(1)
	if p.state().Acknowledged == confirmed {
		t.Error("Acknowledged has not changed with a commit")
	}
	reader.Has("1")
	reader.Await("level", func(s engine.State) bool { return s.Lag == 0 })

	// The reader is no substitute.
	standby.Kill()
	result := p.waiting(2)
	standby.Open()
	check(t, <-result)

	standby.Kill()
	result = p.waiting(3)
	p.Settings.Standby = ""
	p.Apply()
	check(t, <-result)

	p.Settings.Standby = "standby"
	p.Apply()
	if p.state().StandbyHasAll {
		t.Error("StandbyHasAll is true of a standby that lacks a commit")
	}
	result = p.waiting(4)
	check(t, p.Stop(ctx))
	if <-result == nil {
		t.Error("Stop has let a waiting commit succeed")
	}

	p.Open()
	result = p.waiting(5)
	p.Kill()
	if <-result == nil {
		t.Error("Kill has let a waiting commit succeed")
	}

	p.Open()
	p.Settings.Password = "the second password"
	brief, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	if _, err := p.Configure(brief, p.Settings); err == nil {
		t.Error("Configure has returned before the standby had the password")
	}
	standby.Open()
	p.await(standby)
	p.Kill()
	check(t, standby.Promote(ctx))
	standby.password = p.password
	if got := standby.Query("SELECT n FROM t WHERE n < 4 ORDER BY n"); got != "1 2 3" {
		t.Errorf("the standby has the rows %q, want 1 2 3", got)
	}
}

func (s Suite) testFailover(t *testing.T) {
	p, ctx := s.Primary(t), t.Context()
	standby, behind, ahead := p.Replica("standby", true), p.Replica("behind", false), p.Replica("ahead", false)
	p.await(standby)
	behind.Kill()
	p.Insert(1)
	standby.Kill()
	p.Settings.Standby = ""
	p.Apply()
	p.Insert(2)
	ahead.Has("1 2")
	p.Kill()

	// It has the first row on its disk, and no source.
	standby.Open()
	for range 2 {
		check(t, standby.Promote(ctx))
	}
	standby.Settings.Source, standby.Settings.Acknowledge = p.Settings.Source, false
	standby.Settings.Replicas, standby.Settings.Archive = []string{"behind", "ahead"}, true
	standby.Apply()
	standby.logFiles()
	restored := standby.Copy("restored", false)
	standby.Insert(3)
	standby.Has("1 3")

	behind.Settings.Source, ahead.Settings.Source = standby.Address(), standby.Address()
	behind.Open()
	behind.Has("1 3")
	ahead.Apply()
	ahead.Await("broken", func(s engine.State) bool { return s.Broken != "" })
	if reason := behind.state().Broken; reason != "" {
		t.Errorf("a replica that follows is broken: %s", reason)
	}

	check(t, restored.Replay(ctx, restored.Settings, standby.Archive(), time.Now()))
	restored.Open()
	restored.Has("1 3")

	standby.Kill()
	standby.Open()
	standby.Insert(4)
	behind.Has("1 3 4")
}
