package kms

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"hash/crc32"
	"maps"
	"slices"
	"strings"

	"eucad/store/cloud"
)

// The format of a ciphertext. Users keep ciphertexts for years, so a change needs a new version. Integers are
// big-endian, rotations count from 0, and the CRC is IEEE's.
//
//	version (1) | key ID (16) | rotation (4) | salt (32) | CRC-32 of all before (4) | nonce (12) | data | tag (16)
//
// Each message has an AES-256-GCM key of its own, derived from the material and the header with HKDF-SHA256,
// so GCM's limit of 2^32 random nonces per key is never approached. The CRC has no security purpose: it
// tells a damaged key ID from that of a deleted key.
//
// HKDF takes the rotation's 32 bytes of material and the salt. Its info is "eucad kms" followed by the ciphertext's
// first 21 bytes. GCM's additional data is the encryption context, sorted by the bytes of its keys. Each key and value
// follows its length in 4 bytes.
const (
	formatVersion = 1

	keyIDAt    = 1
	rotationAt = keyIDAt + 16
	saltAt     = rotationAt + 4
	checksumAt = saltAt + 32
	headerSize = checksumAt + 4
	overhead   = headerSize + 12 + 16
)

// A Context is an encryption context: public pairs that must be the same for encryption and decryption.
type Context map[string]string

// encode returns GCM's additional data: each key and value after its length, sorted by key.
func (c Context) encode() (b []byte) {
	for _, key := range slices.Sorted(maps.Keys(c)) {
		for _, s := range [...]string{key, c[key]} {
			b = append(binary.BigEndian.AppendUint32(b, uint32(len(s))), s...)
		}
	}
	return b
}

// A Ciphertext is a parsed message. Nothing in it is authentic until it has been decrypted.
type Ciphertext struct {
	KeyID        string
	rotation     uint32
	header, body []byte
}

// Rotation returns the index of the material that encrypted m.
func (m Ciphertext) Rotation() int { return int(m.rotation) }

func invalidCiphertext() error {
	return cloud.Faultf(cloud.InvalidCiphertext,
		"The ciphertext is damaged, or the encryption context is not the one that it was encrypted with.")
}

// ParseCiphertext reads the header of a message.
func ParseCiphertext(b []byte) (Ciphertext, error) {
	if len(b) < overhead || b[0] != formatVersion ||
		binary.BigEndian.Uint32(b[checksumAt:]) != crc32.ChecksumIEEE(b[:checksumAt]) {
		return Ciphertext{}, invalidCiphertext()
	}
	return Ciphertext{KeyID: formatKeyID(b[keyIDAt:rotationAt]), rotation: binary.BigEndian.Uint32(b[rotationAt:]),
		header: b[:headerSize], body: b[headerSize:]}, nil
}

func sealMessage(material []byte, keyID string, rotation uint32, plaintext []byte, c Context) ([]byte, error) {
	header, err := hex.AppendDecode([]byte{formatVersion}, []byte(strings.ReplaceAll(keyID, "-", "")))
	if err != nil {
		return nil, err
	}
	salt := make([]byte, checksumAt-saltAt)
	rand.Read(salt)
	header = append(binary.BigEndian.AppendUint32(header, rotation), salt...)
	header = binary.BigEndian.AppendUint32(header, crc32.ChecksumIEEE(header))
	aead, err := messageCipher(material, header)
	if err != nil {
		return nil, err
	}
	return aead.Seal(bytes.Clone(header), nil, plaintext, c.encode()), nil
}

func (m Ciphertext) open(material []byte, c Context) ([]byte, error) {
	aead, err := messageCipher(material, m.header)
	if err != nil {
		return nil, err
	}
	plaintext, err := aead.Open(nil, nil, m.body, c.encode())
	if err != nil {
		return nil, invalidCiphertext()
	}
	return plaintext, nil
}

func messageCipher(material, header []byte) (cipher.AEAD, error) {
	key, err := hkdf.Key(sha256.New, material, header[saltAt:checksumAt], "eucad kms"+string(header[:saltAt]), 32)
	if err != nil {
		return nil, err
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}
