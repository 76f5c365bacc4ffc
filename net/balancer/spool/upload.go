package spool

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"time"

	"eucad/store/base/backoff"
)

const (
	scanEvery  = time.Second // while there are files
	postTime   = time.Minute
	maxBackoff = time.Minute
	maxAge     = 72 * time.Hour // after which a file that the front end does not take is dropped
	reportTime = time.Hour      // for which eucad doctor shows a loss
)

// A Post delivers a file's compressed lines. It may get the same file again.
type Post func(ctx context.Context, f File, gzipped []byte) error

// Run uploads finished files until ctx ends. Nodes take turns, and one whose uploads fail delays no other.
func (s *Spool) Run(ctx context.Context, post Post) {
	for ctx.Err() == nil {
		files, idle := s.due(time.Now())
		for _, f := range files {
			if err := s.upload(ctx, f, post); ctx.Err() == nil {
				s.finish(f, err)
			}
		}
		if len(files) > 0 {
			continue
		}
		var scan <-chan time.Time
		if !idle {
			scan = time.After(scanEvery)
		}
		select {
		case <-ctx.Done():
		case <-s.wake:
		case <-scan:
		}
	}
}

// due returns each node's oldest file if it can be uploaded, and forgets nodes that have nothing left.
func (s *Spool) due(now time.Time) (files []*File, idle bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for node, q := range s.nodes {
		if q.open != nil && !now.Before(q.open.End) {
			q.open = nil
		}
		if q.dropped != 0 && now.Sub(q.droppedAt) > reportTime {
			q.dropped = 0
			s.opt.Troubles.Clear(subject(node))
		}
		switch {
		case len(q.files) == 0 && q.dropped == 0:
			delete(s.nodes, node)
		case len(q.files) > 0 && q.files[0] != q.open && !now.Before(q.retryAt):
			files = append(files, q.files[0])
		}
	}
	return files, len(s.nodes) == 0
}

// upload delivers a file and removes it.
func (s *Spool) upload(ctx context.Context, f *File, post Post) error {
	lines, err := os.ReadFile(s.path(f))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	// A crash may have left half a line.
	if lines = lines[:bytes.LastIndexByte(lines, '\n')+1]; err == nil && len(lines) > 0 {
		var compressed bytes.Buffer
		w, _ := gzip.NewWriterLevel(&compressed, gzip.BestSpeed)
		w.Write(lines) // a Buffer takes everything
		w.Close()
		ctx, cancel := context.WithTimeout(ctx, postTime)
		defer cancel()
		err = post(ctx, *f, compressed.Bytes())
	}
	if err != nil && time.Since(f.End) < maxAge {
		return err
	}
	if err != nil {
		s.Dropped(f.NodeID, countLines(lines), fmt.Errorf("not delivered within %.0f hours: %w", maxAge.Hours(), err))
	}
	return os.Remove(s.path(f))
}

// finish records the outcome of upload.
func (s *Spool) finish(f *File, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	q := s.nodes[f.NodeID]
	if err == nil {
		q.files, q.backoff = q.files[1:], 0
		s.grow(q, f, -f.size)
		return
	}
	if q.backoff == 0 {
		slog.Warn("cannot deliver an access log; retrying", "interface", f.NodeID, "err", err)
	}
	q.backoff = backoff.Next(q.backoff, scanEvery, maxBackoff)
	q.retryAt = time.Now().Add(q.backoff)
}
