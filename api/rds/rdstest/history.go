package rdstest

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"time"
)

// A Resolver returns where the primary now is.
type Resolver func(context.Context) (netip.AddrPort, error)

const (
	writers      = 2
	attemptTime  = 3 * time.Second // after which a client gives up, and looks the name up again
	betweenCalls = 20 * time.Millisecond
)

// A History is what clients have seen of a database under faults.
//
// Writers commit numbers, and look the primary up again after each error, as an application does. Besides, each address
// that has ever been the primary's is asked again and again whether it takes writes, in a way that waits for no
// standby.
type History struct {
	login   Login
	resolve Resolver
	stop    context.CancelFunc
	clients sync.WaitGroup

	mu      sync.Mutex
	next    int
	commits []Commit
	claims  []claim
	probed  map[netip.AddrPort]bool
}

// A Commit is one that a client was told has succeeded.
type Commit struct {
	N          int
	Start, End time.Time
}

// A claim is the answer of a server that takes writes.
type claim struct {
	server     string
	start, end time.Time
}

// Tables must exist before Record.
var Tables = []string{"CREATE TABLE history (n integer PRIMARY KEY)", "CREATE TABLE probe (n integer)"}

// Record starts the clients.
func Record(ctx context.Context, login Login, resolve Resolver) *History {
	h := &History{login: login, resolve: resolve, probed: map[netip.AddrPort]bool{}}
	ctx, h.stop = context.WithCancel(ctx)
	for range writers {
		h.clients.Go(func() {
			h.repeat(ctx, func(attempt context.Context) (netip.AddrPort, error) {
				to, err := resolve(attempt)
				if err == nil {
					h.probe(ctx, to)
				}
				return to, err
			}, h.commit)
		})
	}
	return h
}

func (h *History) repeat(ctx context.Context, resolve Resolver, call func(context.Context, *Conn) error) {
	var c *Conn
	for ; ctx.Err() == nil; time.Sleep(betweenCalls) {
		attempt, cancel := context.WithTimeout(ctx, attemptTime)
		var err error
		if c == nil {
			var to netip.AddrPort
			if to, err = resolve(attempt); err == nil {
				c, err = h.login.Connect(attempt, to)
			}
		} else {
			err = call(attempt, c)
		}
		if cancel(); err != nil {
			c.Close()
			c = nil
			time.Sleep(10 * betweenCalls)
		}
	}
	c.Close()
}

func (h *History) commit(ctx context.Context, c *Conn) error {
	h.mu.Lock()
	h.next++
	n := h.next
	h.mu.Unlock()
	start := time.Now()
	if _, err := c.Query(ctx, fmt.Sprintf("INSERT INTO history VALUES (%d)", n)); err != nil {
		return err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.commits = append(h.commits, Commit{n, start, time.Now()})
	return nil
}

func (h *History) probe(ctx context.Context, to netip.AddrPort) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.probed[to] {
		return
	}
	h.probed[to] = true
	question := "SET synchronous_commit = local; INSERT INTO probe VALUES (1) RETURNING pg_postmaster_start_time()"
	if h.login.IsMySQL() {
		question = "SELECT @@server_uuid FROM DUAL WHERE NOT @@read_only"
	}
	h.clients.Go(func() {
		fixed := func(context.Context) (netip.AddrPort, error) { return to, nil }
		h.repeat(ctx, fixed, func(ctx context.Context, c *Conn) error {
			defer time.Sleep(4 * betweenCalls)
			start := time.Now()
			servers, err := c.Query(ctx, question)
			if err == nil && len(servers) > 0 {
				h.mu.Lock()
				defer h.mu.Unlock()
				h.claims = append(h.claims, claim{servers[0], start, time.Now()})
			}
			return err
		})
	})
}

// Commits returns those so far, in the order of their ends.
func (h *History) Commits() []Commit {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.commits)
}

// FirstAfter returns the first commit that began after a time, if there is one yet.
func (h *History) FirstAfter(t time.Time) (Commit, bool) {
	all := h.Commits()
	if n := slices.IndexFunc(all, func(c Commit) bool { return c.Start.After(t) }); n >= 0 {
		return all[n], true
	}
	return Commit{}, false
}

// Stop ends the clients.
func (h *History) Stop() {
	h.stop()
	h.clients.Wait()
}

// The errors of Check.
var (
	ErrLost         = errors.New("acknowledged commits are lost")
	ErrTwoPrimaries = errors.New("there were two primaries")
)

// Check stops the clients, and compares their history with the rows of the primary.
func (h *History) Check(ctx context.Context) error {
	h.Stop()
	to, err := h.resolve(ctx)
	if err != nil {
		return err
	}
	c, err := h.login.Connect(ctx, to)
	if err != nil {
		return err
	}
	defer c.Close()
	rows, err := Rows(ctx, c)
	if err != nil {
		return err
	}
	var lost []int
	for _, commit := range h.commits {
		if !rows[commit.N] {
			lost = append(lost, commit.N)
		}
	}
	if lost != nil {
		err = fmt.Errorf("%w: %d of %d, from %d on", ErrLost, len(lost), len(h.commits), lost[0])
	}
	return errors.Join(err, h.checkClaims())
}

// Rows returns the numbers that a database has.
func Rows(ctx context.Context, c *Conn) (map[int]bool, error) {
	column, err := c.Query(ctx, "SELECT n FROM history")
	rows := map[int]bool{}
	for _, text := range column {
		n, _ := strconv.Atoi(text) // the column has integers
		rows[n] = true
	}
	return rows, err
}

// checkClaims finds a server that took a write which began after its successor had finished one.
func (h *History) checkClaims() error {
	if len(h.claims) == 0 || len(h.commits) == 0 {
		return errors.New("the clients have seen nothing")
	}
	var firsts []claim
	for _, c := range h.claims {
		at := slices.IndexFunc(firsts, func(f claim) bool { return f.server == c.server })
		switch {
		case at < 0:
			firsts = append(firsts, c)
		case at+1 < len(firsts) && c.start.After(firsts[at+1].end):
			return fmt.Errorf("%w: %s answered %s after %s", ErrTwoPrimaries, c.server, c.start.Sub(firsts[at+1].end),
				firsts[at+1].server)
		}
	}
	return nil
}
