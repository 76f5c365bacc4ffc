package peer

import (
	"crypto/aes"
	"crypto/cipher"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"sync"
)

// crypto/tls copies each byte twice on either side of a connection. A bulk connection therefore uses TLS only to
// authenticate the peers and to agree on keys (RFC 8446, section 7.5), and then carries records of its own:
//
//	length (2 bytes) | AES-128-GCM of length bytes, with the length as additional data | tag (16 bytes)
//
// As in TLS 1.3, each direction has its own key, and a record's nonce is its number. So a record that is changed,
// repeated, reordered, dropped or sent back fails to decrypt. The end of a stream is not authenticated, so the protocol
// above must delimit its messages.
const (
	recordFormat = "aes128gcm-1" // in recordsHeader
	exportLabel  = "EXPORTER-eucad-records-1"

	lengthSize, tagSize = 2, 16
	maxPlaintext        = 32 << 10
	maxRecord           = lengthSize + maxPlaintext + tagSize

	// recordsPerKey stays far below the limit of AES-GCM in RFC 8446, section 5.5.
	recordsPerKey = 1 << 20
)

var errForged = errors.New("a record from the peer was damaged or forged")

// An exporter derives keys from a TLS session.
type exporter func(label string, context []byte, length int) ([]byte, error)

// A recordCipher protects one direction.
type recordCipher struct {
	export    exporter
	direction byte

	count uint64
	aead  cipher.AEAD
	nonce [12]byte
	err   error // ends the direction
}

// advance selects the key and the nonce of the next record.
func (c *recordCipher) advance() error {
	if c.count%recordsPerKey == 0 {
		key, err := c.export(exportLabel, binary.BigEndian.AppendUint64([]byte{c.direction}, c.count/recordsPerKey), 16)
		if err != nil {
			return err
		}
		block, err := aes.NewCipher(key)
		if err != nil {
			return err
		}
		if c.aead, err = cipher.NewGCM(block); err != nil {
			return err
		}
	}
	binary.BigEndian.PutUint64(c.nonce[4:], c.count)
	c.count++
	return nil
}

// A recordConn encrypts from the caller's buffer and decrypts into it.
type recordConn struct {
	net.Conn // below TLS

	writeMu sync.Mutex
	out     recordCipher

	readMu     sync.Mutex
	in         recordCipher
	buffer     []byte
	start, end int    // of the received records in buffer
	plaintext  []byte // in buffer, before start: what the last Read had no space for
}

// newRecordConn continues a TLS connection on the one below it. TLS must have read nothing beyond its last record, and
// must not be used again.
func newRecordConn(below net.Conn, export exporter, isClient bool) *recordConn {
	c := &recordConn{Conn: below, buffer: make([]byte, 2*maxRecord)}
	c.in.export, c.out.export = export, export
	c.in.direction, c.out.direction = 'c', 's'
	if isClient {
		c.in.direction, c.out.direction = 's', 'c'
	}
	return c
}

func (c *recordConn) Write(b []byte) (n int, _ error) {
	c.writeMu.Lock()
	defer c.writeMu.Unlock()
	batch := batchBuffers.Get().(*[]byte)
	defer batchBuffers.Put(batch)
	for n < len(b) && c.out.err == nil {
		size := min(len(b)-n, batchSize)
		if *batch, c.out.err = c.seal((*batch)[:0], b[n:n+size]); c.out.err == nil {
			_, c.out.err = c.Conn.Write(*batch)
		}
		if c.out.err == nil {
			n += size
		}
	}
	return n, c.out.err
}

// seal appends the records of b to dst.
func (c *recordConn) seal(dst, b []byte) ([]byte, error) {
	for len(b) > 0 {
		if err := c.out.advance(); err != nil {
			return dst, err
		}
		n := min(len(b), maxPlaintext)
		dst = binary.BigEndian.AppendUint16(dst, uint16(n))
		dst, b = c.out.aead.Seal(dst, c.out.nonce[:], b[:n], dst[len(dst)-lengthSize:]), b[n:]
	}
	return dst, nil
}

// Read waits for one record, and adds those that have arrived with it.
func (c *recordConn) Read(b []byte) (int, error) {
	c.readMu.Lock()
	defer c.readMu.Unlock()
	for n := 0; ; {
		copied := copy(b[n:], c.plaintext)
		n, c.plaintext = n+copied, c.plaintext[copied:]
		if n == len(b) {
			return n, nil
		}
		switch record := c.nextRecord(); {
		case record != nil:
			n += c.open(b[n:], record)
		case n > 0:
			return n, nil
		case c.in.err != nil:
			return 0, c.in.err
		default:
			if err := c.receive(); err != nil {
				return 0, err
			}
		}
	}
}

// nextRecord takes a complete record from the buffer, or returns nil.
func (c *recordConn) nextRecord() []byte {
	have := c.buffer[c.start:c.end]
	if c.in.err != nil || len(have) < lengthSize {
		return nil
	}
	size := lengthSize + int(binary.BigEndian.Uint16(have)) + tagSize
	if size > maxRecord {
		c.in.err = errForged
	}
	if size > min(maxRecord, len(have)) {
		return nil
	}
	c.start += size
	return have[:size]
}

// open decrypts a record into b and returns its size, or leaves it in c.plaintext if b is too small.
func (c *recordConn) open(b, record []byte) int {
	if c.in.err = c.in.advance(); c.in.err != nil {
		return 0
	}
	length, sealed := record[:lengthSize], record[lengthSize:]
	fits := len(b) >= len(sealed)-tagSize
	if !fits {
		b = sealed
	}
	plaintext, err := c.in.aead.Open(b[:0], c.in.nonce[:], sealed, length)
	switch {
	case err != nil:
		c.in.err = errForged
	case fits:
		return len(plaintext)
	default:
		c.plaintext = plaintext
	}
	return 0
}

// receive reads more bytes. The buffer holds no complete record, and grows once large requests have filled it.
func (c *recordConn) receive() error {
	if partial := c.buffer[c.start:c.end]; len(partial) == 0 || len(c.buffer)-c.start < maxRecord {
		if c.end == len(c.buffer) && len(c.buffer) < batchSize {
			c.buffer = make([]byte, batchSize/maxPlaintext*maxRecord)
		}
		c.start, c.end = 0, copy(c.buffer, partial)
	}
	n, err := c.Conn.Read(c.buffer[c.end:])
	switch c.end += n; {
	case n > 0:
		return nil
	case errors.Is(err, io.EOF) && c.end > c.start:
		return io.ErrUnexpectedEOF
	}
	return err
}
