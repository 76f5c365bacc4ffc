package sigv4

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"hash"
	"io"
	"net/http"
	"strconv"
	"strings"
)

// A Body is what a request of S3's carries, taken out of its chunks. Its end is told
// by io.EOF only if all of it is what was signed.
type Body struct {
	// Trailer has what came behind the body, once that was read.
	Trailer http.Header

	// Size is how many bytes there are; -1: the client does not say.
	Size int64

	// LiteralPlus reports that "+" in the path was signed as a plus. Otherwise S3 reads it as a space.
	LiteralPlus bool

	in     io.Reader
	hash   hash.Hash // of the whole, or of a chunk; nil when it does not count
	want   string    // of the whole
	chunks *chunks
	err    error
}

// A chain is how chunks are signed: each one's signature covers that before it.
type chain struct {
	key  []byte
	head string // time and scope
	last string
}

const emptyHash = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"

// sign returns the signature of what has that hash.
func (c *chain) sign(what, hash string) string {
	text := algorithm + "-" + what + "\n" + c.head + c.last + "\n"
	if what == "PAYLOAD" {
		text += emptyHash + "\n"
	}
	c.last = hex.EncodeToString(hmacSHA256(c.key, []byte(text+hash)))
	return c.last
}

// NewPlainBody returns the body of a request that has crossed no network, and so has no signature.
func NewPlainBody(b []byte) *Body {
	return &Body{in: bytes.NewReader(b), Size: int64(len(b)), Trailer: http.Header{}}
}

// newBody returns the body of r, of which its head says payload.
func newBody(r *http.Request, payload string, c *chain) (*Body, error) {
	b := &Body{in: r.Body, Size: r.ContentLength, Trailer: http.Header{}}
	switch payload {
	case "", unsignedPayload:
		return b, nil
	case signedChunks, signedTrailer, unsignedTrailer:
	default:
		if raw, err := hex.DecodeString(payload); err != nil || len(raw) != sha256.Size {
			return nil, refuse(Incomplete, "x-amz-content-sha256 must be %s, %s, %s, %s, or a valid sha256 value.",
				unsignedPayload, unsignedTrailer, signedChunks, signedTrailer)
		}
		b.hash, b.want = sha256.New(), strings.ToLower(payload)
		return b, nil
	}
	b.chunks = &chunks{in: bufio.NewReader(r.Body), trailer: payload != signedChunks}
	if payload != unsignedTrailer {
		if c == nil {
			return nil, refuse(Incomplete, "An unsigned request cannot have signed chunks.")
		}
		b.chunks.chain, b.hash = c, sha256.New()
	}
	b.Size = -1
	if text := r.Header.Get("X-Amz-Decoded-Content-Length"); text != "" {
		var err error
		if b.Size, err = strconv.ParseInt(text, 10, 64); err != nil || b.Size < 0 {
			return nil, refuse(Incomplete, "x-amz-decoded-content-length must be a number.")
		}
	}
	return b, nil
}

func (b *Body) Read(p []byte) (n int, err error) {
	if b.err != nil {
		return 0, b.err
	}
	if b.chunks != nil {
		n, err = b.chunks.read(b, p)
	} else {
		if n, err = b.in.Read(p); b.hash != nil {
			b.hash.Write(p[:n])
		}
		if err == io.EOF && b.hash != nil && hex.EncodeToString(b.hash.Sum(nil)) != b.want {
			err = refuse(WrongBody, "The provided 'x-amz-content-sha256' header does not match what was computed.")
		}
	}
	b.err = err
	return n, err
}

// chunks are a body's: SIZE;chunk-signature=… CRLF, the data, CRLF, and a last one
// without data, behind which there may be a trailer.
// https://docs.aws.amazon.com/AmazonS3/latest/API/sigv4-streaming-trailers.html
type chunks struct {
	in      *bufio.Reader
	chain   *chain // nil: they are not signed
	trailer bool
	left    int64  // bytes of the open one
	sum     string // that it should have
	open    bool
	total   int64
}

const (
	maxTrailer = 16       // lines
	maxChunk   = 16 << 30 // bytes
)

var errChunk = refuse(WrongBody, "The body is not valid aws-chunked encoding.")

func (c *chunks) read(b *Body, p []byte) (int, error) {
	for c.left == 0 {
		if err := c.next(b); err != nil {
			return 0, err
		}
	}
	n, err := c.in.Read(p[:min(int64(len(p)), c.left)])
	if b.hash != nil {
		b.hash.Write(p[:n])
	}
	c.left -= int64(n)
	c.total += int64(n)
	if err == io.EOF {
		err = io.ErrUnexpectedEOF
	}
	return n, err
}

// next ends a chunk, and begins another one. After the last it returns io.EOF.
func (c *chunks) next(b *Body) error {
	if c.open {
		if line, err := c.line(); err != nil || line != "" {
			return errors.Join(err, errChunk)
		}
		if err := c.check(b); err != nil {
			return err
		}
	}
	line, err := c.line()
	if err != nil {
		return err
	}
	size, rest, _ := strings.Cut(line, ";")
	if c.left, err = strconv.ParseInt(size, 16, 64); err != nil || c.left < 0 || c.left > maxChunk {
		c.left = 0
		return errChunk
	}
	c.sum = strings.TrimPrefix(rest, "chunk-signature=")
	if c.open = c.left > 0; c.open {
		return nil
	}
	if err := c.check(b); err != nil {
		return err
	}
	if err := c.end(b); err != nil {
		return err
	}
	if b.Size >= 0 && b.Size != c.total {
		return refuse(WrongBody, "The body has %d bytes, not the %d that x-amz-decoded-content-length says.", c.total, b.Size)
	}
	return io.EOF
}

// check holds a chunk that was read to its signature.
func (c *chunks) check(b *Body) error {
	if c.chain == nil {
		return nil
	}
	hash := hex.EncodeToString(b.hash.Sum(nil))
	b.hash.Reset()
	if !equal(c.chain.sign("PAYLOAD", hash), c.sum) {
		return refuse(BadSignature, "The chunk signature does not match the chunk's data.")
	}
	return nil
}

// end reads what is behind the last chunk.
func (c *chunks) end(b *Body) error {
	signed, sum := "", ""
	for range maxTrailer {
		line, err := c.line()
		if err == io.ErrUnexpectedEOF && (!c.trailer || len(b.Trailer) > 0) { // some leave out the last CRLF
			line, err = "", nil
		}
		if err != nil {
			return err
		}
		if line == "" {
			if c.chain != nil && c.trailer {
				hash := sha256.Sum256([]byte(signed))
				if !equal(c.chain.sign("TRAILER", hex.EncodeToString(hash[:])), sum) {
					return refuse(BadSignature, "The trailer signature does not match the trailer's data.")
				}
			}
			return nil
		}
		name, value, ok := strings.Cut(line, ":")
		if !ok || !c.trailer {
			return errChunk
		}
		name, value = strings.ToLower(strings.TrimSpace(name)), strings.TrimSpace(value)
		if name == "x-amz-trailer-signature" {
			sum = value
			continue
		}
		signed += name + ":" + value + "\n"
		b.Trailer.Set(name, value)
	}
	return errChunk
}

// line reads a line that ends with CRLF, or with LF.
func (c *chunks) line() (string, error) {
	line, err := c.in.ReadSlice('\n')
	switch {
	case errors.Is(err, bufio.ErrBufferFull):
		return "", errChunk
	case err == io.EOF:
		return "", io.ErrUnexpectedEOF
	case err != nil:
		return "", err
	}
	return strings.TrimSuffix(strings.TrimSuffix(string(line), "\n"), "\r"), nil
}
