// Package memory stores the memory of a hibernated guest on a block device, encrypted and good for one use.
//
// The first sector is the header: a format name, a random salt and the encrypted length of the stream. The stream
// follows in frames of 1 MiB. All is sealed with AES-256-GCM, under a key that is derived from the image's key and the
// salt, and with its position as the nonce. Frames therefore cannot be changed, reordered, cut off, or mixed with those
// of an earlier attempt.
//
// An image exists exactly while its header does. A Writer stores the header once the frames are durable. A Reader
// durably erases it before it returns the stream's last byte, without which a hypervisor cannot run the guest. So
// whichever process is killed, no two guests ever continue from one image; they would share their random numbers, and
// the second would have a page cache that is older than its disks. A host that rejects an image leaves it intact.
package memory

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
)

// A Device holds one image. Offsets and lengths are multiples of 4 KiB, and what was never written reads as zeros.
type Device interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
	Sync() error
}

var (
	// ErrNoImage says that an image was never completed, or has been read.
	ErrNoImage = errors.New("the volume has no memory image")

	// ErrDamaged says that an image is not what was written with this key.
	ErrDamaged = errors.New("the memory image is damaged")
)

const (
	format = "eucad memory 1\n"

	sectorSize  = 4 << 10
	frameSize   = 1 << 20
	tagSize     = 16
	payloadSize = frameSize - tagSize
	saltSize    = 32
	minKeySize  = 32
	headerSize  = len(format) + saltSize + 8 + tagSize

	syncEvery = 256 << 20 // bytes; one Sync of a large image would look like a stalled device
)

func newCipher(key, salt []byte) (cipher.AEAD, error) {
	if len(key) < minKeySize {
		return nil, fmt.Errorf("%w: its key is missing", ErrDamaged)
	}
	derived, err := hkdf.Key(sha256.New, key, salt, format, 32)
	if err != nil {
		return nil, err
	}
	block, err := aes.NewCipher(derived)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCM(block)
}

// nonce returns that of the frame or header at an offset.
func nonce(offset int64) []byte {
	return binary.BigEndian.AppendUint64(make([]byte, 4, 12), uint64(offset))
}

func wholeSectors(n int) int { return (n + sectorSize - 1) / sectorSize * sectorSize }

// putHeader durably replaces the header; nil erases it.
func putHeader(d Device, header []byte) error {
	sector := make([]byte, sectorSize)
	copy(sector, header)
	if _, err := d.WriteAt(sector, 0); err != nil {
		return err
	}
	return d.Sync()
}

// A Writer writes an image. It must not be used after an error.
type Writer struct {
	device         Device
	aead           cipher.AEAD
	salt           []byte
	frame          []byte
	offset, length int64
}

// Create erases the image on d, if any, and begins another.
func Create(d Device, key []byte) (w *Writer, err error) {
	w = &Writer{device: d, salt: make([]byte, saltSize), frame: make([]byte, 0, frameSize), offset: frameSize}
	rand.Read(w.salt)
	if w.aead, err = newCipher(key, w.salt); err != nil {
		return nil, err
	}
	return w, putHeader(d, nil)
}

// Write appends to the stream.
func (w *Writer) Write(b []byte) (n int, err error) {
	for n < len(b) && err == nil {
		part := b[n:min(len(b), n+payloadSize-len(w.frame))]
		if w.frame, n = append(w.frame, part...), n+len(part); len(w.frame) == payloadSize {
			err = w.writeFrame()
		}
	}
	return n, err
}

func (w *Writer) writeFrame() error {
	w.length += int64(len(w.frame))
	sealed := w.aead.Seal(w.frame[:0], nonce(w.offset), w.frame, nil)
	padded := sealed[:wholeSectors(len(sealed))]
	clear(padded[len(sealed):])
	_, err := w.device.WriteAt(padded, w.offset)
	w.frame, w.offset = w.frame[:0], w.offset+frameSize
	if err == nil && w.offset%syncEvery == 0 {
		err = w.device.Sync()
	}
	return err
}

// Commit completes the image. After an error only Open can tell whether it exists.
func (w *Writer) Commit() error {
	if len(w.frame) > 0 {
		if err := w.writeFrame(); err != nil {
			return err
		}
	}
	if err := w.device.Sync(); err != nil {
		return err
	}
	length := binary.BigEndian.AppendUint64(nil, uint64(w.length))
	return putHeader(w.device, w.aead.Seal(append([]byte(format), w.salt...), nonce(0), length, nil))
}

// A Reader reads an image, and uses it up when it reaches the end. It returns only authenticated bytes.
type Reader struct {
	device       Device
	aead         cipher.AEAD
	buffer       []byte
	unread       []byte // of the frame in buffer
	offset, left int64
	err          error
}

// Open returns a Reader of the image on d. It changes nothing.
func Open(d Device, key []byte) (*Reader, error) {
	sector := make([]byte, sectorSize)
	if _, err := d.ReadAt(sector, 0); err != nil {
		return nil, err
	}
	if [headerSize]byte(sector) == [headerSize]byte{} {
		return nil, ErrNoImage
	}
	header, ok := bytes.CutPrefix(sector[:headerSize], []byte(format))
	if !ok {
		return nil, fmt.Errorf("%w: unknown format", ErrDamaged)
	}
	aead, err := newCipher(key, header[:saltSize])
	if err != nil {
		return nil, err
	}
	length, err := aead.Open(nil, nonce(0), header[saltSize:], nil)
	if err != nil {
		return nil, fmt.Errorf("%w: its header fails authentication", ErrDamaged)
	}
	left := int64(binary.BigEndian.Uint64(length))
	buffer := make([]byte, wholeSectors(int(min(left, payloadSize))+tagSize))
	return &Reader{device: d, aead: aead, buffer: buffer, offset: frameSize, left: left}, nil
}

// Read reads from the stream. Do not buffer it: reading ahead would use the image up before it is accepted.
func (r *Reader) Read(b []byte) (int, error) {
	if r.left == 0 {
		return 0, io.EOF
	}
	if r.err == nil && len(r.unread) == 0 {
		r.err = r.readFrame()
	}
	if r.err == nil && int64(min(len(b), len(r.unread))) == r.left {
		r.err = putHeader(r.device, nil)
	}
	if r.err != nil {
		return 0, r.err
	}
	n := copy(b, r.unread)
	r.unread, r.left = r.unread[n:], r.left-int64(n)
	return n, nil
}

// Err returns the error that Read met, which tells a fault of the image or its device from one of the consumer.
func (r *Reader) Err() error { return r.err }

func (r *Reader) readFrame() (err error) {
	size := int(min(r.left, payloadSize)) + tagSize
	if _, err := r.device.ReadAt(r.buffer[:wholeSectors(size)], r.offset); err != nil {
		return err
	}
	if r.unread, err = r.aead.Open(r.buffer[:0], nonce(r.offset), r.buffer[:size], nil); err != nil {
		return fmt.Errorf("%w: the frame at offset %d fails authentication", ErrDamaged, r.offset)
	}
	r.offset += frameSize
	return nil
}
