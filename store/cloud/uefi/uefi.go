// Package uefi reads and writes UEFI variable stores.
//
// There are two formats. EC2's API uses a compressed list of variables (ec2.go), which fits any firmware, so images
// and instances that have not yet run keep theirs in it. OVMF uses a flash image (flash.go), whose layout depends on
// the build, so a node fills in the template of its own firmware (firmware.go). Tenants control the bytes of both.
package uefi

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
)

// A GUID is in UEFI's byte order.
type GUID [16]byte

// The name spaces of the Secure Boot variables.
var (
	// Global has PK and KEK.
	Global = GUID{0x61, 0xdf, 0xe4, 0x8b, 0xca, 0x93, 0xd2, 0x11, 0xaa, 0x0d, 0x00, 0xe0, 0x98, 0x03, 0x2b, 0x8c}
	// ImageSecurity has db and dbx.
	ImageSecurity = GUID{0xcb, 0xb2, 0x19, 0xd7, 0x3a, 0x3d, 0x96, 0x45, 0xa3, 0xbc, 0xda, 0xd0, 0x0e, 0x67, 0x65, 0x6f}
)

const (
	timeAuthenticated = 0x20

	// KeyAttributes are those of Secure Boot's keys: non-volatile, always readable, and changed only by signed updates.
	KeyAttributes = 0x07 | timeAuthenticated

	maxFlash = 4 << 20 // bytes; OVMF's has 528 KiB
)

// A Variable is a non-volatile UEFI variable.
type Variable struct {
	Name       string
	GUID       GUID
	Attributes uint32
	Data       []byte

	// Only authenticated variables have these.
	Time   [16]byte // of the last update, as an EFI_TIME
	Signer []byte   // digest of the certificate that may update it; nil for Secure Boot's own
}

type variableID struct {
	name string
	guid GUID
}

func (v Variable) id() variableID { return variableID{v.Name, v.GUID} }

// HasPlatformKey reports whether the variables turn Secure Boot on.
func HasPlatformKey(vars []Variable) bool {
	return slices.ContainsFunc(vars, func(v Variable) bool { return v.id() == variableID{"PK", Global} })
}

// ParseSaved reads an instance's saved variables: its image's in EC2's format, or a node's gzipped flash image.
func ParseSaved(saved []byte) ([]Variable, error) {
	if IsEC2(saved) {
		return ParseEC2(saved)
	}
	r, err := gzip.NewReader(bytes.NewReader(saved))
	if err != nil {
		return nil, err
	}
	flash, err := readAtMost(r, maxFlash)
	if err != nil {
		return nil, err
	}
	return ParseFlash(flash)
}

func readAtMost(r io.Reader, limit int) ([]byte, error) {
	b, err := io.ReadAll(io.LimitReader(r, int64(limit)+1))
	if len(b) > limit {
		return nil, fmt.Errorf("the variables take more than %d KiB", limit>>10)
	}
	return b, err
}

var (
	le           = binary.LittleEndian
	errTruncated = errors.New("the variable store is truncated")
)

// A cursor reads fields. Past the end, it sets err and returns zero values.
type cursor struct {
	rest []byte
	err  error
}

func (c *cursor) take(n uint64) (b []byte) {
	if n > uint64(len(c.rest)) {
		c.rest, c.err = nil, errTruncated
		return nil
	}
	b, c.rest = c.rest[:n:n], c.rest[n:]
	return b
}

// number reads an unsigned integer of size bytes.
func (c *cursor) number(size uint64) uint64 {
	var b [8]byte
	copy(b[:], c.take(size))
	return le.Uint64(b[:])
}

func (c *cursor) sized() []byte { return c.take(c.number(8)) }

func (c *cursor) array() (a [16]byte) {
	copy(a[:], c.take(16))
	return a
}
