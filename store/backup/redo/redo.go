// Package redo is the continuous log of a database: its committed changes, encrypted and authenticated, in files beside
// the backups. A backup and the log after it give the database as it was at any logged moment.
//
// A log is a chain of files, each of which names its predecessor and that file's size. Every run of a writer starts a
// new file with a random name. Two front ends therefore never write to one file, and a copied or rolled back database
// forks the chain instead of corrupting it. docs/develop/internals.md describes the format.
package redo

import (
	"encoding/binary"
	"encoding/json"
	"io"
	"slices"
	"time"

	"eucad/store/sql/capture"
)

// A header is the first piece of a file.
type header struct {
	Epoch uint64             // of the store: the file of a later leader or restore is the newer one
	After capture.Checkpoint // where the file continues
}

// A piece begins with a stamp. Its changes lead from the previous piece to the last of the Commits.
type stamp struct {
	Time    time.Time
	Commits []capture.Range // none if the piece only shows that the writer was alive
}

// through returns the position after the piece.
func (s stamp) through(before capture.Position) capture.Position {
	if len(s.Commits) == 0 {
		return before
	}
	return s.Commits[len(s.Commits)-1][1]
}

func (s stamp) includes(p capture.Position) bool {
	return slices.ContainsFunc(s.Commits, func(r capture.Range) bool { return r[0] <= p && p <= r[1] })
}

func (s stamp) writeTo(w io.Writer) error {
	b := binary.AppendVarint(binary.AppendVarint(nil, s.Time.UnixMilli()), int64(len(s.Commits)))
	for _, r := range s.Commits {
		b = binary.AppendVarint(binary.AppendVarint(b, r[0]), r[1]-r[0])
	}
	_, err := w.Write(b)
	return err
}

func readStamp(r io.ByteReader) (s stamp, err error) {
	next := func() (n int64) {
		if err == nil {
			n, err = binary.ReadVarint(r)
		}
		return n
	}
	s.Time = time.UnixMilli(next()).UTC()
	for n := next(); n > 0 && err == nil; n-- {
		first := next()
		s.Commits = append(s.Commits, capture.Range{first, first + next()})
	}
	return s, endless(err)
}

// readHeader opens a file, and leaves the reader before the first piece of changes.
func readHeader(from io.Reader, key []byte, file string) (r *frameReader, h header, err error) {
	if r, err = newFrameReader(from, key, file); err != nil {
		return nil, h, err
	}
	if err := r.next(); err != nil {
		return nil, h, endless(err)
	}
	if json.Unmarshal(r.rest, &h) != nil {
		return nil, h, errFormat
	}
	return r, h, nil
}
