package uefi

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"unicode/utf16"
)

// A flash image is a firmware volume that begins with a log of variables, as edk2's VariableFormat.h defines it.
const (
	volumeSignatureAt = 40
	volumeHeaderAt    = 48 // where the length of the volume's header is
	storeHeaderSize   = 28
	recordStart       = 0x55aa
	erased            = 0xff

	stateAdded     = 0x3f
	stateReplacing = 0x3e // valid until its successor has been added
)

var (
	authenticatedStore = GUID{0x78, 0x2c, 0xf3, 0xaa, 0x7b, 0x94, 0x9a, 0x43,
		0xa1, 0x80, 0x2e, 0x14, 0x4e, 0xc3, 0x77, 0x92}

	// signerTable is the variable in which OVMF keeps the Signer of the others.
	signerTable = Variable{Name: "certdb", Attributes: KeyAttributes,
		GUID: GUID{0x6e, 0xe5, 0xbe, 0xd9, 0xdc, 0x75, 0xd9, 0x49, 0xb4, 0xd7, 0xb5, 0x34, 0x21, 0x0f, 0x63, 0x7a}}
)

// IsFlash reports whether b claims to be a flash image.
func IsFlash(b []byte) bool {
	return len(b) >= volumeHeaderAt+2 && bytes.HasPrefix(b[volumeSignatureAt:], []byte("_FVH"))
}

// variableArea returns the part of a flash image that holds the records.
func variableArea(flash []byte) ([]byte, error) {
	if !IsFlash(flash) {
		return nil, errors.New("it is not an OVMF variable store")
	}
	c := cursor{rest: flash}
	c.take(uint64(le.Uint16(flash[volumeHeaderAt:])))
	kind, size := c.array(), c.number(4)
	c.take(8)
	if kind != authenticatedStore || size < storeHeaderSize {
		return nil, errors.New("the variable store does not support authenticated variables")
	}
	area := c.take(size - storeHeaderSize)
	return area, c.err
}

// ParseFlash returns the current variables of a flash image.
func ParseFlash(flash []byte) ([]Variable, error) {
	area, err := variableArea(flash)
	if err != nil {
		return nil, err
	}
	var vars []Variable
	index := map[variableID]int{}
	for c := (cursor{rest: area}); c.number(2) == recordStart; {
		v, state := readRecord(&c)
		if state != stateAdded && state != stateReplacing {
			continue
		}
		if c.err != nil {
			return nil, c.err
		}
		if at, ok := index[v.id()]; ok {
			vars[at] = v
		} else {
			index[v.id()], vars = len(vars), append(vars, v)
		}
	}
	table, ok := index[signerTable.id()]
	if !ok {
		return vars, nil
	}
	c := cursor{rest: vars[table].Data}
	for c.take(4); len(c.rest) > 0; {
		guid, _, nameLength, signerSize := c.array(), c.number(4), c.number(4), c.number(4)
		name, signer := decodeName(c.take(2*nameLength)), c.take(signerSize)
		if at, ok := index[variableID{name, guid}]; ok {
			vars[at].Signer = signer
		}
	}
	return slices.Delete(vars, table, table+1), c.err
}

func readRecord(c *cursor) (v Variable, state byte) {
	state, v.Attributes = byte(c.number(2)), uint32(c.number(4))
	c.take(8) // a counter of the obsolete kind of authentication
	v.Time = c.array()
	c.take(4) // the index of its key
	nameSize, dataSize := c.number(4), c.number(4)
	v.GUID = c.array()
	if state == erased { // the power failed while the header was written
		return v, state
	}
	v.Name, v.Data = decodeName(c.take(nameSize)), c.take(dataSize)
	c.take(-(nameSize + dataSize) % 4)
	return v, state
}

// FillFlash returns a firmware's template with exactly these variables.
func FillFlash(template []byte, vars []Variable) ([]byte, error) {
	flash := slices.Clone(template)
	area, err := variableArea(flash)
	if err != nil {
		return nil, err
	}
	records := flashRecords(vars)
	if len(records) > len(area) {
		return nil, fmt.Errorf("the variables take %d bytes, and the firmware has space for %d", len(records), len(area))
	}
	for i := copy(area, records); i < len(area); i++ {
		area[i] = erased
	}
	return flash, nil
}

func flashRecords(vars []Variable) (b []byte) {
	var signers []byte
	for _, v := range vars {
		b = appendRecord(b, v)
		if v.Signer != nil {
			name := encodeName(v.Name)
			signers = appendSizes(append(signers, v.GUID[:]...), 16+3*4+len(name)+len(v.Signer), len(name)/2, len(v.Signer))
			signers = append(append(signers, name...), v.Signer...)
		}
	}
	table := signerTable
	table.Data = append(appendSizes(nil, 4+len(signers)), signers...)
	return appendRecord(b, table)
}

func appendRecord(b []byte, v Variable) []byte {
	name := encodeName(v.Name + "\x00")
	b = le.AppendUint32(append(le.AppendUint16(b, recordStart), stateAdded, 0), v.Attributes)
	b = appendSizes(append(le.AppendUint64(b, 0), v.Time[:]...), 0, len(name), len(v.Data))
	b = append(append(append(b, v.GUID[:]...), name...), v.Data...)
	for len(b)%4 != 0 {
		b = append(b, erased)
	}
	return b
}

func appendSizes(b []byte, sizes ...int) []byte {
	for _, n := range sizes {
		b = le.AppendUint32(b, uint32(n))
	}
	return b
}

func encodeName(name string) (b []byte) {
	for _, unit := range utf16.Encode([]rune(name)) {
		b = le.AppendUint16(b, unit)
	}
	return b
}

func decodeName(b []byte) string {
	var units []uint16
	for ; len(b) >= 2 && le.Uint16(b) != 0; b = b[2:] {
		units = append(units, le.Uint16(b))
	}
	return string(utf16.Decode(units))
}
