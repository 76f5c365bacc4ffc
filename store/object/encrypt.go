package object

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
	"math"
)

// Each encrypted object has a data key, which the API stores in wrapped form. Each of its
// blobs is encrypted with AES-256-GCM under a key derived from the data key and a random salt,
// so a part that is uploaded twice never reuses a nonce. The nonce is the block's number.
//
// The authentication tags are in the index, not in the blob. Ciphertext therefore has the size
// and the offsets of its plaintext, and checks and backups verify it by its checksums without
// a key. The column blob.tags holds:
//
//	salt | one tag per block | a tag over the blob's size
const (
	// KeySize is the size in bytes of data keys and of customers' keys.
	KeySize = 32

	saltSize  = 32
	tagSize   = 16
	sizeBlock = math.MaxInt64 // the block number of the tag over the size
	keyLabel  = "data key of an S3 object"
)

// A DataKey encrypts one object. Nil means no encryption.
type DataKey []byte

// A Sealer encrypts secrets with the cloud's master key, which is not in the object store.
type Sealer interface {
	Seal(secret []byte, label string) []byte
	Unseal(sealed []byte, label string) ([]byte, error)
}

// ErrWrongKey reports that a customer's key is not the one that wrapped a data key.
var ErrWrongKey = errors.New("the key is not the one that the object was encrypted with")

var errNoSealer = errors.New("the object store was opened without a master key")

// NewKey returns a new data key, and the same key wrapped by customerKey or, if that is nil,
// by the master key.
func (s *Store) NewKey(customerKey []byte) (key DataKey, wrapped []byte, err error) {
	key = random(KeySize)
	if customerKey == nil {
		if s.sealer == nil {
			return nil, nil, errNoSealer
		}
		return key, s.sealer.Seal(key, keyLabel), nil
	}
	salt := random(saltSize)
	return key, derive(customerKey, salt, keyLabel).Seal(salt, nonce(0), key, nil), nil
}

// UnwrapKey returns the data key that NewKey wrapped.
func (s *Store) UnwrapKey(wrapped, customerKey []byte) (DataKey, error) {
	if customerKey == nil {
		if s.sealer == nil {
			return nil, errNoSealer
		}
		return s.sealer.Unseal(wrapped, keyLabel)
	}
	if len(wrapped) < saltSize {
		return nil, fmt.Errorf("%s: %w", keyLabel, errDamaged)
	}
	key, err := derive(customerKey, wrapped[:saltSize], keyLabel).Open(nil, nonce(0), wrapped[saltSize:], nil)
	if err != nil {
		return nil, ErrWrongKey
	}
	return key, nil
}

// Derive returns n secret bytes that depend only on the key and the purpose.
func (k DataKey) Derive(purpose string, n int) []byte {
	return must(hkdf.Key(sha256.New, k, nil, purpose, n))
}

func derive(key, salt []byte, purpose string) cipher.AEAD {
	return must(cipher.NewGCM(must(aes.NewCipher(must(hkdf.Key(sha256.New, key, salt, purpose, KeySize))))))
}

// must is for constructors that fail only when they are given a wrong size.
func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func random(n int) []byte {
	b := make([]byte, n)
	rand.Read(b)
	return b
}

func nonce(block int64) []byte {
	return binary.BigEndian.AppendUint64(make([]byte, 4, 12), uint64(block))
}

func blocksOf(size int64) int64 { return (size + blockSize - 1) / blockSize }

// An encrypter reads the ciphertext of a blob, and collects its tags.
type encrypter struct {
	in   io.Reader
	aead cipher.AEAD
	buf  []byte
	rest []byte // of the current block
	size int64
	tags []byte
	err  error
}

// newEncrypter expects about size bytes, or any number if that is negative.
func newEncrypter(in io.Reader, key DataKey, size int64) *encrypter {
	if size < 0 || size >= blockSize {
		size = blockSize - 1
	}
	salt := random(saltSize)
	return &encrypter{in: in, aead: derive(key, salt, "blob"), buf: make([]byte, size+1, size+1+tagSize), tags: salt}
}

func (e *encrypter) Read(p []byte) (int, error) {
	if len(e.rest) == 0 && e.err == nil {
		var n int
		if n, e.err = fill(e.in, e.buf); e.err == nil && n < blockSize { // more than expected: start again
			e.in, e.buf = io.MultiReader(bytes.NewReader(e.buf), e.in), make([]byte, blockSize, blockSize+tagSize)
			n, e.err = fill(e.in, e.buf)
		}
		if n > 0 {
			sealed := e.aead.Seal(e.buf[:0], nonce(e.size/blockSize), e.buf[:n], nil)
			e.rest, e.tags, e.size = sealed[:n], append(e.tags, sealed[n:]...), e.size+int64(n)
		}
	}
	if len(e.rest) == 0 {
		return 0, e.err
	}
	n := copy(p, e.rest)
	e.rest = e.rest[n:]
	return n, nil
}

// finish returns the value of blob.tags, after the last Read.
func (e *encrypter) finish() []byte { return e.aead.Seal(e.tags, nonce(sizeBlock), nil, nonce(e.size)) }

var errNeedsKey = errors.New("it is encrypted, and no key was given")

// decrypter returns the function that authenticates and decrypts a block of b in place. The
// block must have tagSize bytes of spare capacity.
func (b *blob) decrypter(key DataKey) (func(block []byte, number int64) bool, error) {
	if key == nil {
		return nil, errNeedsKey
	}
	if int64(len(b.tags)) != saltSize+(blocksOf(b.size)+1)*tagSize {
		return nil, errDamaged
	}
	aead, tags := derive(key, b.tags[:saltSize], "blob"), b.tags[saltSize:]
	if _, err := aead.Open(nil, nonce(sizeBlock), tags[len(tags)-tagSize:], nonce(b.size)); err != nil {
		return nil, errDamaged
	}
	return func(block []byte, number int64) bool {
		_, err := aead.Open(block[:0], nonce(number), append(block, tags[number*tagSize:][:tagSize]...), nil)
		return err == nil
	}, nil
}
