package traffic

import (
	"context"
	"crypto/rand"
	"database/sql"
	"errors"
	"fmt"

	"github.com/klauspost/compress/zstd"
)

// A Chunk is older data, compressed and immutable. A module adds and deletes it in the same transaction as the row that
// holds its ID. The content then moves to the Archive.
type Chunk struct {
	ID   string
	data []byte
}

// ErrChunkLost says that a chunk's content is gone for good, as after a restore of an older object index.
var ErrChunkLost = errors.New("the chunk is lost")

// NewChunk compresses up to a few MiB. Call it outside Write.
func NewChunk(content []byte) Chunk { return Chunk{rand.Text(), compress(content, zstd.SpeedDefault)} }

// NewSealedChunk is NewChunk for content that seal encrypts, which must follow the compression. Read it with
// ReadSealedChunk.
func NewSealedChunk(content []byte, seal func([]byte) ([]byte, error)) (Chunk, error) {
	sealed, err := seal(compress(content, zstd.SpeedDefault))
	// The outer frame only adds the checksum that all chunks have.
	return Chunk{rand.Text(), compress(sealed, zstd.SpeedFastest)}, err
}

func compress(content []byte, level zstd.EncoderLevel) []byte {
	// A shared encoder would keep its buffers for ever.
	e, _ := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(1<<20), zstd.WithZeroFrames(true),
		zstd.WithLowerEncoderMem(true), zstd.WithEncoderLevel(level)) // fails only for invalid options
	return e.EncodeAll(content, nil)
}

// Size returns the compressed size.
func (c Chunk) Size() int64 { return int64(len(c.data)) }

// PutChunk stores a chunk, which is deleted with the account. It charges nothing.
func (tx Tx) PutChunk(account string, c Chunk) error {
	err := tx.Exec(`INSERT INTO traffic_chunk (id, account_id, size, deleted) VALUES (?, ?, ?, 0)`,
		c.ID, account, c.Size())
	if err != nil {
		return err
	}
	tx.OnCommit(tx.db.wake)
	return tx.Exec(`INSERT INTO traffic_chunk_data (id, data) VALUES (?, ?)`, c.ID, c.data)
}

// DeleteChunk deletes a chunk. It stays readable for some minutes, for queries that have its ID already.
func (tx Tx) DeleteChunk(id string) error {
	return tx.Exec(`UPDATE traffic_chunk SET deleted = ? WHERE id = ?`, max(1, tx.Now().UnixMilli()), id)
}

// ReadChunk returns what was passed to NewChunk. Call it outside Read and Write.
func (db *DB) ReadChunk(ctx context.Context, id string) ([]byte, error) {
	return db.ReadSealedChunk(ctx, id, nil)
}

// ReadSealedChunk returns what was passed to NewSealedChunk. open decrypts, and may do so in place.
func (db *DB) ReadSealedChunk(ctx context.Context, id string, open func([]byte) ([]byte, error)) ([]byte, error) {
	d := newDecoder()
	defer d.Close()
	data, err := db.compressed(ctx, id)
	if err == nil {
		data, err = decode(d, data)
	}
	if err == nil && open != nil {
		if data, err = open(data); err != nil {
			return nil, err
		}
		data, err = decode(d, data)
	}
	if err != nil {
		return nil, fmt.Errorf("read chunk %s: %w", id, err)
	}
	return data, nil
}

func newDecoder() *zstd.Decoder {
	d, _ := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1)) // fails only for invalid options
	return d
}

func decode(d *zstd.Decoder, data []byte) (_ []byte, err error) {
	if data, err = d.DecodeAll(data, nil); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrChunkLost, err)
	}
	return data, nil
}

func decompress(data []byte) ([]byte, error) {
	d := newDecoder()
	defer d.Close()
	return decode(d, data)
}

func (db *DB) compressed(ctx context.Context, id string) (data []byte, err error) {
	err = db.Read(ctx, func(rx Rx) error {
		return rx.Row(`SELECT data FROM traffic_chunk_data WHERE id = ?`, id).Scan(&data)
	})
	switch {
	case !errors.Is(err, sql.ErrNoRows):
		return data, err
	case db.opt.Archive == nil:
		return nil, ErrChunkLost
	}
	return db.opt.Archive.Get(ctx, id)
}
