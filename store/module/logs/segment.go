package logs

import (
	"cmp"
	"context"
	"crypto/cipher"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/crypto/chacha20poly1305"

	"eucad/store/sql/sqldb"
	"eucad/store/traffic"
)

// A Position orders a group's events: by timestamp, and then by arrival.
type Position struct{ Time, Seq int64 }

// Compare is cmp.Compare.
func (p Position) Compare(q Position) int {
	return cmp.Or(cmp.Compare(p.Time, q.Time), cmp.Compare(p.Seq, q.Seq))
}

// Next returns the first position after p.
func (p Position) Next() Position { return Position{p.Time, p.Seq + 1} }

// An Event is a line of a log.
type Event struct {
	Position
	Ingested        int64
	Stream, Message string
}

// Size returns the bytes that AWS counts for it.
func (e *Event) Size() int { return len(e.Message) + 26 }

func sortEvents(events []Event) {
	slices.SortFunc(events, func(a, b Event) int { return a.Compare(b.Position) })
}

// encode writes each event as varints for the changes in its three numbers and for its length, and then its message.
func encode(events []Event) (b []byte) {
	var last Event
	for _, e := range events {
		for _, n := range [...]int64{e.Time - last.Time, e.Seq - last.Seq, e.Ingested - last.Ingested} {
			b = binary.AppendVarint(b, n)
		}
		b, last = append(binary.AppendVarint(b, int64(len(e.Message))), e.Message...), e
	}
	return b
}

var errDamaged = errors.New("the events are damaged")

// decode returns events whose messages share one string. Their numbers are relative to those of e.
func decode(b []byte, e Event) (events []Event, _ error) {
	for text, at := string(b), 0; at < len(b); {
		var length int64
		for _, field := range [...]*int64{&e.Time, &e.Seq, &e.Ingested, &length} {
			delta, n := binary.Varint(b[at:])
			if n <= 0 {
				return nil, errDamaged
			}
			*field, at = *field+delta, at+n
		}
		if length < 0 || length > int64(len(b)-at) {
			return nil, errDamaged
		}
		e.Message, at = text[at:at+int(length)], at+int(length)
		events = append(events, e)
	}
	return events, nil
}

// A segment is a batch or a chunk. The events of a batch are numbered from its id, which is not known when they are
// encrypted.
type segment struct {
	id, stream, first, last, size int64
	streamName, key, chunk        string
	data                          []byte // of a batch, once it is loaded
	checksum                      int64  // likewise
}

// rowOverhead is charged for a segment's row and index entries.
const rowOverhead = 256

func (l *Log) newBatch(ctx context.Context, events []Event) (s segment, err error) {
	s = segment{first: events[0].Time, last: events[len(events)-1].Time, key: cmp.Or(l.CurrentKey().ID, storeKey)}
	s.data, err = l.seal(ctx, s.key, encode(events))
	s.size = int64(len(s.data)) + rowOverhead
	return s, err
}

func (l *Log) newChunk(ctx context.Context, key string, encoded []byte) (traffic.Chunk, error) {
	return traffic.NewSealedChunk(encoded, func(data []byte) ([]byte, error) { return l.seal(ctx, key, data) })
}

// read returns the events of a chunk, or of a batch that is loaded. It uses up the batch's data.
func (l *Log) read(ctx context.Context, s *segment) ([]Event, error) {
	data, err := l.open(ctx, s)
	if err != nil {
		return nil, err
	}
	base := Event{Stream: s.streamName}
	if s.chunk == "" {
		base.Seq = s.id
	}
	return decode(data, base)
}

// open returns the encoded events of a segment.
func (l *Log) open(ctx context.Context, s *segment) ([]byte, error) {
	unseal := func(data []byte) ([]byte, error) { return l.unseal(ctx, s.key, data) }
	switch {
	case s.chunk != "" && s.key == "": // EncryptPlaintext has yet to reach it
		return l.DB.ReadChunk(ctx, s.chunk)
	case s.chunk != "":
		return l.DB.ReadSealedChunk(ctx, s.chunk, unseal)
	case !traffic.Intact(s.checksum, []byte(s.key), nil, s.data):
		l.DB.ReportDamage(fmt.Sprintf("log events in the stream %s of %s", s.streamName, l.ARN))
		return nil, errDamaged
	case s.key == "":
		return s.data, nil
	}
	return unseal(s.data)
}

// storeKey is the ID of a group's key that derives from the store's. It encrypts events unless a KMS key does.
const storeKey = "store"

// cipher returns XChaCha20-Poly1305, because a group may have more batches than AES-GCM allows random nonces.
func (l *Log) cipher(ctx context.Context, id string) (_ cipher.AEAD, err error) {
	if c := l.ciphers[id]; c != nil {
		return c, nil
	}
	var secret []byte
	if id == storeKey {
		secret = l.DeriveKey("log events " + l.ID)
	} else if k := l.key(id); k == nil {
		return nil, fmt.Errorf("%w: the store lacks their data key", errDamaged)
	} else if secret, err = l.Unwrap(ctx, k); err != nil {
		return nil, err
	}
	if l.ciphers == nil {
		l.ciphers = map[string]cipher.AEAD{}
	}
	l.ciphers[id], err = chacha20poly1305.NewX(secret)
	return l.ciphers[id], err
}

func (l *Log) seal(ctx context.Context, key string, data []byte) ([]byte, error) {
	c, err := l.cipher(ctx, key)
	if err != nil {
		return nil, err
	}
	nonce := make([]byte, c.NonceSize(), c.NonceSize()+len(data)+c.Overhead())
	rand.Read(nonce)
	return c.Seal(nonce, nonce, data, nil), nil
}

// unseal decrypts in place.
func (l *Log) unseal(ctx context.Context, key string, data []byte) ([]byte, error) {
	c, err := l.cipher(ctx, key)
	if err != nil {
		return nil, err
	}
	if n := c.NonceSize(); len(data) >= n {
		if data, err = c.Open(data[n:n], data[:n], data[n:], nil); err == nil {
			return data, nil
		}
	}
	return nil, errDamaged
}

func (s *segment) sum() int64 { return traffic.Checksum([]byte(s.key), []byte(s.chunk), s.data) }

func (l *Log) insert(tx traffic.Tx, s *segment) error {
	return tx.Exec(`INSERT INTO logs_segment (group_id, id, stream_id, first_at, last_at, size, key_id, chunk_id, data,
		checksum) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?)`, l.ID, s.id, s.stream, s.first, s.last, s.size, s.key, s.chunk,
		s.data, s.sum())
}

// segments returns those of the group that meet a condition, without their data.
func (l *Log) segments(rx traffic.Rx, condition string, args ...any) (all []segment, err error) {
	err = rx.Each(func(r sqldb.Row) error {
		all = append(all, segment{})
		s := &all[len(all)-1]
		return r.Scan(&s.id, &s.stream, &s.first, &s.last, &s.size, &s.key, &s.chunk, &s.streamName)
	}, `SELECT id, stream_id, first_at, last_at, size, key_id, chunk_id,
			COALESCE((SELECT name FROM logs_stream s WHERE s.group_id = g.group_id AND s.id = g.stream_id), '')
		FROM logs_segment g WHERE group_id = ? AND `+condition, append([]any{l.ID}, args...)...)
	return all, err
}

// loadMax is the number of batches that one statement reads.
const loadMax = 64

// load reads the data of the first segment, unless that is a chunk or loaded, and of some that follow. It reports
// whether the first still exists.
func (l *Log) load(ctx context.Context, segments []segment) (bool, error) {
	if segments[0].chunk != "" || segments[0].data != nil {
		return true, nil
	}
	args, wanted := slices.Repeat([]any{int64(0)}, loadMax), map[int64]*segment{}
	for i, size := 0, int64(0); i < min(len(segments), loadMax) && size < chunkSize; i++ {
		s := &segments[i]
		args[i], wanted[s.id], size = s.id, s, size+s.size
	}
	err := l.DB.Read(ctx, func(rx traffic.Rx) error {
		return rx.Each(func(r sqldb.Row) error {
			var s segment
			if err := r.Scan(&s.id, &s.key, &s.data, &s.checksum); err != nil {
				return err
			}
			if w := wanted[s.id]; w.chunk == "" { // EncryptPlaintext may have changed the key
				w.key, w.data, w.checksum = s.key, s.data, s.checksum
			}
			return nil
		}, `SELECT id, key_id, data, checksum FROM logs_segment
			WHERE id IN (?`+strings.Repeat(", ?", loadMax-1)+`) AND group_id = ?`, append(args, l.ID)...)
	})
	return segments[0].data != nil, err
}

// remove deletes segments, and returns their size.
func (l *Log) remove(tx traffic.Tx, segments []segment) (size int64, err error) {
	for _, s := range segments {
		if err = tx.Exec(`DELETE FROM logs_segment WHERE group_id = ? AND id = ?`, l.ID, s.id); err == nil && s.chunk != "" {
			err = tx.DeleteChunk(s.chunk)
		}
		if size += s.size; err != nil {
			break
		}
	}
	return size, err
}
