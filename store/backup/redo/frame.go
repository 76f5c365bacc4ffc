package redo

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"io"

	"github.com/klauspost/compress/zstd"
)

// A file is magic and a list of frames. Each frame is encrypted with the file's key and its own number, so one that is
// altered, moved or from another file does not open. All frames of a file share one zstd stream, because rows mostly
// repeat their earlier versions.
const (
	magic = "eucad log 1\n"

	frameMax = 1 << 20   // bytes before compression
	window   = 256 << 10 // the encoder stays in memory
)

// A damage is a fault of a file's content, as opposed to one of reading it.
type damage string

func (d damage) Error() string { return string(d) }

const (
	errTorn    damage = "it ends in the middle of a piece"
	errAltered damage = "it is damaged, out of order or from another cloud"
	errFormat  damage = "it is not a log, or a newer eucad wrote it"
)

func isDamage(err error) bool {
	_, ok := errors.AsType[damage](err)
	return ok
}

// A sealer numbers the frames of one file.
type sealer struct {
	cipher.AEAD
	frames uint64
}

func newSealer(key []byte, file string) (sealer, error) {
	derived, err := hkdf.Key(sha256.New, key, nil, magic+file, 32)
	if err != nil {
		return sealer{}, err
	}
	block, err := aes.NewCipher(derived)
	if err != nil {
		return sealer{}, err
	}
	aead, err := cipher.NewGCM(block)
	return sealer{AEAD: aead}, err
}

func (s *sealer) nextNonce() []byte {
	s.frames++
	return binary.BigEndian.AppendUint64(make([]byte, 4, 12), s.frames-1)
}

// A frameWriter writes pieces, each as one or more frames. After an error it is unusable.
type frameWriter struct {
	to     io.Writer
	seal   sealer
	packer *zstd.Encoder
	packed bytes.Buffer
	plain  int // bytes in the open frame
}

func newFrameWriter(to io.Writer, key []byte, file string) (w *frameWriter, err error) {
	w = &frameWriter{to: to}
	if w.seal, err = newSealer(key, file); err != nil {
		return nil, err
	}
	w.packer, err = zstd.NewWriter(&w.packed, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(window),
		zstd.WithLowerEncoderMem(true), zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderCRC(false))
	if err == nil {
		_, err = to.Write([]byte(magic))
	}
	return w, err
}

func (w *frameWriter) Write(b []byte) (written int, _ error) {
	for written < len(b) {
		if w.plain == frameMax {
			if err := w.flush(false); err != nil {
				return written, err
			}
		}
		n, err := w.packer.Write(b[written:min(len(b), written+frameMax-w.plain)])
		if w.plain, written = w.plain+n, written+n; err != nil {
			return written, err
		}
	}
	return written, nil
}

// flush writes the open frame, which may be the last of its piece.
func (w *frameWriter) flush(last bool) error {
	if err := w.packer.Flush(); err != nil {
		return err
	}
	head := uint64(w.plain) << 1
	if last {
		head |= 1
	}
	frame := binary.AppendUvarint(make([]byte, 4, 4+binary.MaxVarintLen32+w.packed.Len()+w.seal.Overhead()), head)
	frame = append(frame, w.packed.Bytes()...)
	frame = w.seal.Seal(frame[:4], w.seal.nextNonce(), frame[4:], nil)
	binary.BigEndian.PutUint32(frame, uint32(len(frame)-4))
	w.packed.Reset()
	w.plain = 0
	_, err := w.to.Write(frame)
	return err
}

// A frameReader reads one piece after the other. Within a piece it is a capture.Input.
type frameReader struct {
	from     io.Reader
	seal     sealer
	unpacker *zstd.Decoder
	packed   bytes.Reader

	sealed, plain []byte
	rest          []byte // of plain
	last          bool   // the frame ends its piece
}

func newFrameReader(from io.Reader, key []byte, file string) (r *frameReader, err error) {
	r = &frameReader{from: from}
	if err := r.readFull(len(magic)); err != nil {
		return nil, endless(err)
	}
	if string(r.sealed) != magic {
		return nil, errFormat
	}
	if r.seal, err = newSealer(key, file); err != nil {
		return nil, err
	}
	r.unpacker, err = zstd.NewReader(&r.packed, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(window))
	return r, err
}

// readFull returns io.EOF only at the very end. It does not use io.ReadFull, which would take a broken connection's
// io.ErrUnexpectedEOF for the end of the file.
func (r *frameReader) readFull(n int) error {
	buf := bytes.NewBuffer(r.sealed[:0])
	_, err := io.CopyN(buf, r.from, int64(n))
	if r.sealed = buf.Bytes(); err == io.EOF && len(r.sealed) > 0 {
		return errTorn
	}
	return err
}

// endless turns the end of the file into damage.
func endless(err error) error {
	if err == io.EOF {
		return errTorn
	}
	return err
}

// next reads a frame. After the last piece it returns io.EOF.
func (r *frameReader) next() error {
	if err := r.readFull(4); err != nil {
		return err
	}
	size := binary.BigEndian.Uint32(r.sealed)
	if size > 2*frameMax {
		return errAltered
	}
	if err := r.readFull(int(size)); err != nil {
		return endless(err)
	}
	frame, err := r.seal.Open(r.sealed[:0], r.seal.nextNonce(), r.sealed, nil)
	head, n := binary.Uvarint(frame)
	if err != nil || n <= 0 || head>>1 > frameMax {
		return errAltered
	}
	r.packed.Reset(frame[n:])
	r.plain = append(r.plain[:0], make([]byte, head>>1)...)
	if _, err := io.ReadFull(r.unpacker, r.plain); err != nil {
		return errAltered
	}
	r.rest, r.last = r.plain, head&1 == 1
	return nil
}

func (r *frameReader) fill() error {
	for len(r.rest) == 0 {
		if r.last {
			return io.EOF
		}
		if err := r.next(); err != nil {
			return endless(err)
		}
	}
	return nil
}

func (r *frameReader) Read(b []byte) (int, error) {
	if err := r.fill(); err != nil {
		return 0, err
	}
	n := copy(b, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}

func (r *frameReader) ReadByte() (byte, error) {
	if err := r.fill(); err != nil {
		return 0, err
	}
	b := r.rest[0]
	r.rest = r.rest[1:]
	return b, nil
}
