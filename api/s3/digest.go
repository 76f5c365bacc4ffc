package s3

import (
	"crypto/md5"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"hash"
	"hash/crc32"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/cespare/xxhash/v2"
	"github.com/minio/crc64nvme"
	"github.com/zeebo/xxh3"

	"eucad/store/cloud"
)

// An algorithm is one that clients may have checksums by.
type algorithm struct {
	name string
	new  func() hash.Hash
	poly uint64 // of a CRC, reflected
	bits int    // of a CRC; 0 for the others
}

// nvme is CRC64NVME's polynomial, reflected (NVM Express NVM Command Set 1.0, 5.2.1.3.4).
const nvme = 0x9a6c9329ac4bc9b5

var algorithms = []*algorithm{
	{"CRC32", func() hash.Hash { return crc32.NewIEEE() }, crc32.IEEE, 32},
	{"CRC32C", func() hash.Hash { return crc32.New(crc32.MakeTable(crc32.Castagnoli)) }, crc32.Castagnoli, 32},
	{"CRC64NVME", func() hash.Hash { return crc64nvme.New() }, nvme, 64},
	{"MD5", md5.New, 0, 0},
	{"SHA1", sha1.New, 0, 0},
	{"SHA256", sha256.New, 0, 0},
	{"SHA512", sha512.New, 0, 0},
	{"XXHASH3", func() hash.Hash { return xxh3.New() }, 0, 0},
	{"XXHASH64", func() hash.Hash { return xxhash.New() }, 0, 0},
	{"XXHASH128", func() hash.Hash { return xxh3.New128() }, 0, 0},
}

func (a *algorithm) header() string { return http.CanonicalHeaderKey("x-amz-checksum-" + a.name) }

func algorithmOf(name string) *algorithm {
	i := slices.IndexFunc(algorithms, func(a *algorithm) bool { return strings.EqualFold(a.name, name) })
	if i < 0 {
		return nil
	}
	return algorithms[i]
}

// A checksum is one that a client had.
type checksum struct {
	Algorithm string `json:"a,omitempty"`
	Value     string `json:"v,omitempty"` // base64
	Composite bool   `json:"c,omitempty"` // is one of the parts' checksums
}

func (s *checksum) kind() string {
	if s.Composite {
		return "COMPOSITE"
	}
	return "FULL_OBJECT"
}

// A digest is a body that is hashed while it is read.
type digest struct {
	c     *call
	in    io.Reader
	least int64 // bytes that it is to have
	most  int64
	size  int64
	md5   sideHash
	alg   *algorithm // that the client wants; nil for none
	sum   hash.Hash
	crc   hash.Hash // CRC64NVME, if it is needed beside sum
}

const maxObject = 5 << 30 // bytes that may come in one piece; AWS's limit

// digest returns the body of a request, to be read and then checked.
func (c *call) digest() (*digest, error) {
	d := &digest{c: c, in: c.body, most: maxObject, md5: sideHash{hash: md5.New()}}
	if c.body.Size > maxObject {
		return nil, tooLarge(c.body.Size, maxObject)
	}
	if c.action() == "CompleteMultipartUpload" { // its checksum headers describe the object
		return d, nil
	}
	want, given := c.Header.Get("X-Amz-Sdk-Checksum-Algorithm"), 0
	if want == "" {
		want = c.Header.Get("X-Amz-Checksum-Algorithm")
	}
	for _, a := range algorithms {
		if c.Header.Get(a.header()) != "" || strings.EqualFold(c.Header.Get("X-Amz-Trailer"), a.header()) {
			want, given = a.name, given+1
		}
	}
	if given > 1 {
		return nil, cloud.Faultf("InvalidRequest",
			"Expecting a single x-amz-checksum- header. Multiple checksum Types are not allowed.")
	}
	if want != "" {
		if d.alg = algorithmOf(want); d.alg == nil {
			return nil, cloud.Faultf("InvalidRequest", "Checksum algorithm provided is unsupported: %s", cloud.Clip(want))
		}
		d.sum = d.alg.new()
	}
	return d, nil
}

func tooLarge(size, limit int64) error {
	return with(cloud.Faultf("EntityTooLarge", "Your proposed upload exceeds the maximum allowed size of %d bytes", limit),
		"ProposedSize", size, "MaxSizeAllowed", limit)
}

func (d *digest) Read(p []byte) (int, error) {
	n, err := d.in.Read(p)
	d.c.received += int64(n)
	if d.size += int64(n); d.size > d.most {
		return n, tooLarge(d.size, d.most)
	}
	d.md5.write(p[:n])
	if d.sum != nil {
		d.sum.Write(p[:n])
	}
	if d.crc != nil {
		d.crc.Write(p[:n])
	}
	return n, err
}

// check compares what was read with what the client says of it, and returns the
// checksum that it wants to be kept. It is called once, at the end.
func (d *digest) check() (sum checksum, err error) {
	if d.size < d.least {
		return sum, with(cloud.Faultf("EntityTooSmall", "Your proposed upload is smaller than the minimum allowed size"),
			"ProposedSize", d.size, "MinSizeAllowed", d.least)
	}
	if want := d.c.Header.Get("Content-Md5"); want != "" {
		raw, err := base64.StdEncoding.DecodeString(want)
		if err != nil || len(raw) != md5.Size {
			return sum, cloud.Faultf(invalidDigest, "The Content-MD5 you specified was invalid.")
		}
		if got := base64.StdEncoding.EncodeToString(d.md5.sum()); got != want {
			return sum, with(cloud.Faultf("BadDigest", "The Content-MD5 you specified did not match what we received."),
				"ExpectedDigest", want, "CalculatedDigest", got)
		}
	}
	if d.sum == nil {
		return sum, nil
	}
	sum = checksum{Algorithm: d.alg.name, Value: base64.StdEncoding.EncodeToString(d.sum.Sum(nil))}
	want := d.c.Header.Get(d.alg.header())
	if want == "" {
		want = d.c.body.Trailer.Get(d.alg.header())
	}
	if want == "" && strings.EqualFold(d.c.Header.Get("X-Amz-Trailer"), d.alg.header()) {
		return sum, cloud.Faultf("InvalidRequest", "x-amz-trailer announces a %s trailer, but the request has none.",
			d.alg.name)
	}
	if raw, err := base64.StdEncoding.DecodeString(want); want != "" && (err != nil || len(raw) != d.sum.Size()) {
		return sum, cloud.Faultf("InvalidRequest", "Value for %s header is invalid.", strings.ToLower(d.alg.header()))
	}
	if want != "" && want != sum.Value {
		return sum, cloud.Faultf("BadDigest", "The %s you specified did not match the calculated checksum.", d.alg.name)
	}
	return sum, nil
}

func (d *digest) etag() string { return hex.EncodeToString(d.md5.sum()) }

// A sideHash hashes on another processor: MD5 takes as long as all else that is done with a body.
type sideHash struct {
	hash  hash.Hash
	size  int64
	next  []byte        // the piece that is being filled, from sidePieces
	queue chan struct{} // has an element for each piece that waits
	done  chan struct{} // closed when the last full piece is hashed
}

const (
	sideMin   = 128 << 10 // bytes that are hashed in place, so that a small body is not copied
	sidePiece = 256 << 10 // bytes that are worth another goroutine
	sideQueue = 7         // pieces that may wait, so that hashing never pauses for the reader
)

var sidePieces = sync.Pool{New: func() any { return new([sidePiece]byte) }}

func (h *sideHash) write(b []byte) {
	if h.size += int64(len(b)); h.size <= sideMin {
		h.hash.Write(b)
		return
	}
	for len(b) > 0 {
		if h.next == nil {
			h.next = sidePieces.Get().(*[sidePiece]byte)[:0]
		}
		n := min(len(b), sidePiece-len(h.next))
		if h.next, b = append(h.next, b[:n]...), b[n:]; len(h.next) == sidePiece {
			h.handOver()
		}
	}
}

// handOver gives the next piece a goroutine that waits for the one before. An abandoned body thus leaves none running.
func (h *sideHash) handOver() {
	if h.queue == nil {
		h.queue = make(chan struct{}, sideQueue)
	}
	h.queue <- struct{}{}
	piece, before, done := h.next, h.done, make(chan struct{})
	go func() {
		if before != nil {
			<-before
		}
		h.consume(piece)
		<-h.queue
		close(done)
	}()
	h.next, h.done = nil, done
}

func (h *sideHash) consume(piece []byte) {
	h.hash.Write(piece)
	sidePieces.Put((*[sidePiece]byte)(piece[:sidePiece]))
}

func (h *sideHash) sum() []byte {
	if h.done != nil {
		<-h.done
	}
	if h.next != nil {
		h.consume(h.next)
		h.next = nil
	}
	return h.hash.Sum(nil)
}

// join returns the CRC of two texts, the second of so many bytes, after the other:
// that of the first moves on by as many zeros as the second has bits.
func (a *algorithm) join(first, second []byte, size int64) []byte {
	var one, two [8]byte
	copy(one[8-len(first):], first)
	copy(two[8-len(second):], second)
	crc := binary.BigEndian.Uint64(one[:])
	step := uint64(1) << (a.bits - 1) >> 8 // x to the 8th, for a byte
	for n := size; n > 0; n >>= 1 {
		if n&1 == 1 {
			crc = a.times(crc, step)
		}
		step = a.times(step, step)
	}
	out := binary.BigEndian.AppendUint64(nil, crc^binary.BigEndian.Uint64(two[:]))
	return out[8-a.bits/8:]
}

// times multiplies polynomials, whose highest bit is x to the 0th, modulo the CRC's.
func (a *algorithm) times(x, y uint64) (out uint64) {
	for bit := uint64(1) << (a.bits - 1); bit > 0; bit >>= 1 {
		if x&bit != 0 {
			out ^= y
		}
		if y&1 == 1 {
			y = y>>1 ^ a.poly
		} else {
			y >>= 1
		}
	}
	return out
}
