package object

import (
	"bytes"
	"context"
	"encoding/binary"
	"hash/crc32"
	"io"
	"sync"
)

// A blockBuffer has room for a block and its authentication tag.
type blockBuffer [blockSize + tagSize]byte

var buffers = sync.Pool{New: func() any { return new(blockBuffer) }}

// hasChecksum reports whether a stored block has the checksum that the index records.
func (b *blob) hasChecksum(block []byte, number int64) bool {
	return int64(len(b.sums)) >= number*4+4 &&
		crc32.Checksum(block, castagnoli) == binary.BigEndian.Uint32(b.sums[number*4:])
}

// readBlocks writes n bytes of a blob that is not made of pieces to w. Each block is verified
// first: by its authentication tag if it is encrypted, and otherwise by its checksum.
func (o *Object) readBlocks(ctx context.Context, w io.Writer, b *blob, start, n int64) (err error) {
	first := start / blockSize * blockSize
	last := min(blocksOf(start+n)*blockSize, b.size)
	verify := b.hasChecksum
	if o.Key != nil || len(b.tags) > 0 {
		if verify, err = b.decrypter(o.Key); err != nil {
			return damage(b, first, err)
		}
	}
	var r io.Reader = bytes.NewReader(b.data)
	if b.kind != kindSmall {
		in, err := o.s.blobs.Read(ctx, b.id, first, last-first)
		if err != nil {
			return damage(b, first, err)
		}
		defer in.Close()
		r = in
	}
	blocks := &blockReader{in: r, verify: verify, at: first, end: last}
	next := blocks.next
	if last-first >= ReadAheadMin && !o.NoReadAhead {
		var stop func()
		next, stop = blocks.readAhead()
		defer stop()
	}
	for at := first; at < last; at += blockSize {
		block := next()
		if block.err != nil {
			return damage(b, at, block.err)
		}
		_, err := w.Write(block.buf[max(start-at, 0):min(start+n-at, blockSize)])
		if buffers.Put(block.buf); err != nil {
			return err
		}
	}
	return nil
}

// A blockReader reads and verifies the blocks of a blob, in order.
type blockReader struct {
	in      io.Reader
	verify  func(block []byte, number int64) bool
	at, end int64
}

// A verifiedBlock is a buffer from the pool, or an error.
type verifiedBlock struct {
	buf *blockBuffer
	err error
}

func (r *blockReader) next() verifiedBlock {
	buf := buffers.Get().(*blockBuffer)
	block := buf[:min(blockSize, r.end-r.at)]
	_, err := io.ReadFull(r.in, block)
	if err == nil && !r.verify(block, r.at/blockSize) {
		err = errDamaged
	}
	r.at += blockSize
	return verifiedBlock{buf, err}
}

const readAheadBlocks = 8

// Sizes of a read, in bytes.
const (
	ReadAheadMin    = 1 << 20 // that are worth a goroutine
	ReadMemory      = blockSize
	ReadAheadMemory = (readAheadBlocks + 2) * blockSize
)

// readAhead calls next on another goroutine, so that reading and verifying overlap with sending.
func (r *blockReader) readAhead() (next func() verifiedBlock, stop func()) {
	ready, stopped := make(chan verifiedBlock, readAheadBlocks), make(chan struct{})
	var reader sync.WaitGroup
	reader.Go(func() {
		for failed := false; r.at < r.end && !failed; {
			block := r.next()
			select {
			case ready <- block:
				failed = block.err != nil
			case <-stopped:
				return
			}
		}
	})
	return func() verifiedBlock { return <-ready }, func() { close(stopped); reader.Wait() }
}
