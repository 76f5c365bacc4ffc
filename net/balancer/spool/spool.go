// Package spool keeps the access logs of a host's load balancer nodes on disk until the front end has taken them.
//
// Each node appends to one file, which is finished at the end of its interval, at its maximum size, or when the node
// or this process stops. A file's name says all that its upload needs, so a restart needs no other state. Lines that do
// not fit are dropped and reported: traffic never waits for a log.
package spool

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"eucad/store/base/file"
	"eucad/store/base/trouble"
)

const (
	maxNodeFiles = 16  // times Options.MaxFile is the limit of one node's bytes
	maxHostFiles = 256 // and that of all nodes
)

var errFull = errors.New("too many logs are waiting for delivery")

// Options configure a Spool.
type Options struct {
	Dir      string
	MaxFile  int64 // bytes
	Troubles *trouble.List
}

// A Spool is safe for concurrent use.
type Spool struct {
	opt  Options
	wake chan struct{}

	mu    sync.Mutex
	nodes map[string]*queue
	size  int64
}

// A queue has the files of one node, the oldest first.
type queue struct {
	files []*File
	open  *File // the last of files, unless that is finished
	size  int64

	retryAt time.Time
	backoff time.Duration

	dropped   int // lines
	droppedAt time.Time
}

// A File is one log of a node.
type File struct {
	NodeID string
	ID     string
	End    time.Time // of its interval

	size int64
}

// Open returns a Spool with the files that an earlier process left.
func Open(opt Options) (*Spool, error) {
	s := &Spool{opt: opt, wake: make(chan struct{}, 1), nodes: map[string]*queue{}}
	entries, err := os.ReadDir(opt.Dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for _, e := range entries {
		parts := strings.Split(e.Name(), "_")
		info, err := e.Info()
		if err != nil || len(parts) != 3 {
			continue
		}
		if end, err := strconv.ParseInt(parts[1], 10, 64); err == nil {
			f, q := &File{NodeID: parts[0], End: time.Unix(end, 0), ID: parts[2]}, s.queue(parts[0])
			q.files = append(q.files, f)
			s.grow(q, f, info.Size())
		}
	}
	return s, nil
}

func (s *Spool) path(f *File) string {
	return filepath.Join(s.opt.Dir, fmt.Sprintf("%s_%d_%s", f.NodeID, f.End.Unix(), f.ID))
}

func (s *Spool) queue(node string) *queue {
	if s.nodes[node] == nil {
		s.nodes[node] = &queue{}
		select {
		case s.wake <- struct{}{}:
		default:
		}
	}
	return s.nodes[node]
}

func (s *Spool) grow(q *queue, f *File, n int64) {
	f.size += n
	q.size += n
	s.size += n
}

// Append adds whole lines to the node's current file. An interval of 0 asks for prompt delivery.
func (s *Spool) Append(node string, interval time.Duration, lines []byte) {
	if len(lines) == 0 {
		return
	}
	if err := s.write(node, max(interval, time.Second), lines); err != nil {
		s.Dropped(node, countLines(lines), err)
	}
}

func countLines(b []byte) int { return bytes.Count(b, []byte("\n")) }

func (s *Spool) write(node string, interval time.Duration, lines []byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	q, n, limit := s.queue(node), int64(len(lines)), s.opt.MaxFile
	if n > limit || q.size+n > maxNodeFiles*limit || s.size+n > maxHostFiles*limit {
		return errFull
	}
	if err := os.MkdirAll(s.opt.Dir, 0o700); err != nil {
		return err
	}
	if err := file.CheckRoom(s.opt.Dir, n); err != nil {
		return err
	}
	if end := time.Now().Truncate(interval).Add(interval); q.open == nil || !q.open.End.Equal(end) ||
		q.open.size+n > limit {
		q.open = &File{NodeID: node, ID: strings.ToLower(rand.Text()[:8]), End: end}
		q.files = append(q.files, q.open)
	}
	out, err := os.OpenFile(s.path(q.open), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	written, err := out.Write(lines)
	s.grow(q, q.open, int64(written))
	if err = errors.Join(err, out.Close()); err != nil {
		q.open = nil // it may end within a line
	}
	return err
}

// Cut finishes the node's current file.
func (s *Spool) Cut(node string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if q := s.nodes[node]; q != nil {
		q.open = nil
	}
}

// Dropped reports lost lines in the log and in eucad doctor.
func (s *Spool) Dropped(node string, lines int, cause error) {
	if lines <= 0 {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	q := s.queue(node)
	q.dropped, q.droppedAt = q.dropped+lines, time.Now()
	s.opt.Troubles.Set(subject(node), fmt.Errorf("%d lines were dropped: %w", q.dropped, cause),
		"check the free space in "+s.opt.Dir+", the connection to the front end, and the policy of the log bucket")
}

func subject(node string) string { return "the access log of load balancer node " + node }
