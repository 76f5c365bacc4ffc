package mysql

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math"
	"time"

	"github.com/google/uuid"
)

// A file of the binary or relay log has a magic number, and then events. See MySQL's libbinlogevents/include.
const (
	magicBytes    = 4
	headerBytes   = 19
	checksumBytes = 4

	// Offsets in an event's header:
	typeAt, serverAt, sizeAt, flagsAt = 4, 5, 9, 17

	rotateEvent, formatEvent, gtidEvent = 4, 15, 33
	inUseFlag, artificialFlag           = 1, 0x20

	// Offsets in a GTID event, which begins each transaction:
	sourceAt, numberAt, timeAt = headerBytes + 1, headerBytes + 17, headerBytes + 42
	timeBytes                  = 7
	maxGTIDBytes               = timeAt + 2*timeBytes + 9 // as far as it is read
)

// A transaction is what its GTID event says.
type transaction struct {
	source    uuid.UUID
	number    uint64
	committed time.Time
	size      uint64 // of all its events
}

var errBadEvent = errors.New("invalid event")

func parseGTID(event []byte) (transaction, error) {
	var padded [maxGTIDBytes]byte
	copy(padded[:], event)
	const hasOriginalTime = 1 << 55
	micros := binary.LittleEndian.Uint64(padded[timeAt:])
	at := timeAt + timeBytes
	if micros&hasOriginalTime != 0 {
		at += timeBytes
	}
	t := transaction{source: uuid.UUID(padded[sourceAt:numberAt]), number: binary.LittleEndian.Uint64(padded[numberAt:]),
		committed: time.UnixMicro(int64(micros & (hasOriginalTime - 1))), size: uint64(padded[at])}
	var width int // of a length-encoded integer, after its first byte
	if t.size >= 252 && t.size <= 254 {
		width = []int{2, 3, 8}[t.size-252]
		t.size = binary.LittleEndian.Uint64(padded[at+1:]) & (math.MaxUint64 >> (64 - 8*width))
	}
	if at+width >= len(event) || t.size < uint64(len(event)) {
		return t, errBadEvent
	}
	return t, nil
}

// scan passes the whole transactions between two offsets of a binary log to accept, until it refuses one. It returns
// the offset after the last accepted transaction, and after any events that follow it outside of a transaction.
func scan(f io.ReaderAt, at, end int64, accept func(transaction) bool) (int64, error) {
	at = max(at, min(magicBytes, end))
	r := bufio.NewReaderSize(io.NewSectionReader(f, at, end-at), 64<<10)
	for end-at >= headerBytes {
		event, err := r.Peek(int(min(maxGTIDBytes, end-at)))
		if err != nil {
			return at, err
		}
		size := uint64(binary.LittleEndian.Uint32(event[sizeAt:]))
		if size > uint64(end-at) {
			break
		}
		if size < headerBytes {
			return at, fmt.Errorf("%w at byte %d", errBadEvent, at)
		}
		if event[typeAt] == gtidEvent {
			t, err := parseGTID(event[:min(size, uint64(len(event)))])
			if err != nil {
				return at, fmt.Errorf("%w at byte %d", err, at)
			}
			if size = t.size; size > uint64(end-at) || !accept(t) {
				break
			}
		}
		if at += int64(size); size <= uint64(r.Buffered()) {
			r.Discard(int(size)) // cannot fail
		} else {
			r.Reset(io.NewSectionReader(f, at, end-at))
		}
	}
	return at, nil
}

// announcement returns a file of the relay log that says that a file of the binary log follows, as a source does. The
// applier needs that after a file that a restart has ended, to accept that sequence numbers begin again.
func announcement(name string, f io.Reader) ([]byte, error) {
	var start [1 << 10]byte
	n, err := io.ReadFull(f, start[:])
	format := start[magicBytes:]
	size := int(binary.LittleEndian.Uint32(format[sizeAt:]))
	if size < headerBytes || magicBytes+size > n || format[typeAt] != formatEvent {
		return nil, errors.Join(fmt.Errorf("%s is not a binary log", name), err)
	}
	rotate := make([]byte, headerBytes)
	rotate[typeAt], rotate[flagsAt] = rotateEvent, artificialFlag
	copy(rotate[serverAt:sizeAt], format[serverAt:])
	rotate = append(binary.LittleEndian.AppendUint64(rotate, magicBytes), name...)
	binary.LittleEndian.PutUint32(rotate[sizeAt:], uint32(len(rotate)+checksumBytes))
	rotate = binary.LittleEndian.AppendUint32(rotate, crc32.ChecksumIEEE(rotate))
	return append(start[:magicBytes+size], rotate...), nil
}

// intactEvents returns the offset of the first event that is incomplete or has a wrong checksum, or the file's size.
func intactEvents(f io.Reader) (int64, error) {
	r := bufio.NewReaderSize(f, 64<<10)
	n, err := r.Discard(magicBytes)
	at := int64(n)
	for header, sum := make([]byte, headerBytes), crc32.NewIEEE(); err == nil; sum.Reset() {
		if _, err = io.ReadFull(r, header); err != nil {
			break
		}
		if header[typeAt] == formatEvent { // its checksum leaves out this flag
			header[flagsAt] &^= inUseFlag
		}
		sum.Write(header)
		size := int64(binary.LittleEndian.Uint32(header[sizeAt:]))
		var want uint32
		if _, err = io.CopyN(sum, r, size-headerBytes-checksumBytes); err == nil {
			err = binary.Read(r, binary.LittleEndian, &want)
		}
		if err != nil || size < headerBytes+checksumBytes || want != sum.Sum32() {
			break
		}
		at += size
	}
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return at, nil
	}
	return at, err
}
