// Package envelope defines how a message of a queue or topic is stored.
//
// The first byte says what protects its data key. An encrypted message continues with the ARN of its resource and the
// wrapped key, each after a 16-bit length, and then its AES-GCM ciphertext. It therefore stays readable after its
// resource's settings change, and after it moves to another queue.
package envelope

import (
	"encoding/binary"
	"errors"

	"eucad/store/module/kms"
)

// The modes of a Header.
const (
	Unencrypted = iota
	UnderStoreKey
	UnderKMS
)

// MaxHeader is more than the length of any Header.
const MaxHeader = 1024

// A Header precedes a message's content.
type Header struct {
	Mode    byte
	ARN     string // to which the key is bound
	Wrapped []byte
}

// Encode returns h as it is stored.
func (h Header) Encode() []byte {
	if h.Mode == Unencrypted {
		return []byte{h.Mode}
	}
	b := append(binary.BigEndian.AppendUint16([]byte{h.Mode}, uint16(len(h.ARN))), h.ARN...)
	return append(binary.BigEndian.AppendUint16(b, uint16(len(h.Wrapped))), h.Wrapped...)
}

// KeyID returns the KMS key that protects the data key, or "" if there is none or the data key is damaged.
func (h Header) KeyID() string {
	if h.Mode != UnderKMS {
		return ""
	}
	wrapped, _ := kms.ParseCiphertext(h.Wrapped)
	return wrapped.KeyID
}

// Parse splits a stored message without copying its content.
func Parse(stored []byte) (_ Header, content []byte, _ error) {
	if len(stored) > 0 && stored[0] == Unencrypted {
		return Header{}, stored[1:], nil
	}
	arn, rest := cutField(stored[min(1, len(stored)):])
	wrapped, rest := cutField(rest)
	if len(rest) == 0 {
		return Header{}, nil, errors.New("the stored message is truncated")
	}
	return Header{stored[0], string(arn), wrapped}, rest, nil
}

func cutField(b []byte) (field, rest []byte) {
	if len(b) < 2 {
		return nil, nil
	}
	end := min(2+int(binary.BigEndian.Uint16(b)), len(b))
	return b[2:end], b[end:]
}
