package uefi

import (
	"bytes"
	"compress/zlib"
	"encoding/base64"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"strings"
	"unicode/utf8"

	"eucad/store/base/distro"
)

// EC2's format is the magic, a CRC-32C of the rest, a version, and a zlib stream. The stream has a count and then the
// variables. Numbers are little-endian, and strings follow their 64-bit lengths.
const (
	ec2Magic = "AMZNUEFI"

	// MaxText limits UefiData, in characters, as on EC2.
	MaxText = 64000

	// maxVariables limits what variables take in a flash image. OVMF's has 256 KiB for them, and adds its own.
	maxVariables = 224 << 10
)

// noSigner is how EC2's format writes a nil Signer.
var noSigner [32]byte

// dictionaries are patterns for the zlib preset dictionary with which AWS's tools compress. eucad does not contain it,
// and writes streams without one, which those tools also read.
var dictionaries = []string{
	"/usr/lib/python3*/*-packages/virt/firmware/aws/dict.v0",
	"/usr/local/lib/python3*/*-packages/virt/firmware/aws/dict.v0",
	"/etc/eucad/dict.v0",
}

// ErrNoDictionary says that data may be valid, but that this host cannot decompress it.
var ErrNoDictionary = errors.New("it is compressed with AWS's dictionary, which the front end lacks")

// IsEC2 reports whether b claims to be in EC2's format.
func IsEC2(b []byte) bool { return bytes.HasPrefix(b, []byte(ec2Magic)) }

func checksum(b []byte) uint32 { return crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)) }

// Decode checks UefiData as the API takes it. It returns the variables in EC2's format, readable on every host.
func Decode(text string) ([]byte, error) {
	if len(text) > MaxText {
		return nil, fmt.Errorf("it is longer than %d characters", MaxText)
	}
	b, err := base64.StdEncoding.DecodeString(strings.TrimSpace(text))
	if err != nil {
		return nil, errors.New("it is not Base64")
	}
	vars, err := ParseEC2(b)
	if err != nil {
		return nil, err
	}
	if len(flashRecords(vars)) > maxVariables {
		return nil, fmt.Errorf("the variables take more than %d KiB", maxVariables>>10)
	}
	return MarshalEC2(vars), nil
}

// ParseEC2 reads variables in EC2's format.
func ParseEC2(b []byte) ([]Variable, error) {
	if !IsEC2(b) {
		return nil, errors.New("it does not begin with " + ec2Magic)
	}
	c := cursor{rest: b[len(ec2Magic):]}
	if sum := c.number(4); uint32(sum) != checksum(c.rest) {
		return nil, errors.New("its checksum is wrong")
	}
	if version := c.number(4); version != 0 {
		return nil, fmt.Errorf("it has the unknown version %d", version)
	}
	r, err := decompress(c.rest)
	if err != nil {
		return nil, err
	}
	list, err := readAtMost(r, maxFlash)
	if err != nil {
		return nil, err
	}
	return parseList(list)
}

func decompress(stream []byte) (io.Reader, error) {
	if r, err := zlib.NewReader(bytes.NewReader(stream)); !errors.Is(err, zlib.ErrDictionary) {
		return r, err
	}
	for _, pattern := range dictionaries {
		paths, _ := filepath.Glob(pattern) // the patterns are valid
		for _, path := range paths {
			dictionary, err := os.ReadFile(path)
			if err != nil {
				continue
			}
			// The stream names its dictionary by a checksum.
			if r, err := zlib.NewReaderDict(bytes.NewReader(stream), dictionary); err == nil {
				return r, nil
			}
		}
	}
	return nil, fmt.Errorf("%w: the operator must %s, or copy that package's dict.v0 to /etc/eucad", ErrNoDictionary,
		distro.Install("uefi-tools"))
}

func parseList(list []byte) (vars []Variable, err error) {
	c := cursor{rest: list}
	seen := map[variableID]bool{}
	for range c.number(8) {
		v := Variable{Name: string(c.sized()), Data: c.sized(), GUID: c.array(), Attributes: uint32(c.number(4))}
		if v.Attributes&timeAuthenticated != 0 {
			if v.Time, v.Signer = c.array(), c.sized(); len(v.Signer) == 0 || bytes.Equal(v.Signer, noSigner[:]) {
				v.Signer = nil
			}
		}
		switch {
		case c.err != nil:
			return nil, c.err
		case v.Name == "" || !utf8.ValidString(v.Name) || strings.ContainsRune(v.Name, 0):
			return nil, fmt.Errorf("%.64q is not a valid variable name", v.Name)
		case seen[v.id()]:
			return nil, fmt.Errorf("it has the variable %.64q twice", v.Name)
		}
		seen[v.id()] = true
		if v.id() != signerTable.id() {
			vars = append(vars, v)
		}
	}
	return vars, c.err
}

// MarshalEC2 writes variables in EC2's format.
func MarshalEC2(vars []Variable) []byte { return wrap(marshalList(vars), nil) }

func marshalList(vars []Variable) []byte {
	b := le.AppendUint64(nil, uint64(len(vars)))
	sized := func(field []byte) { b = append(le.AppendUint64(b, uint64(len(field))), field...) }
	for _, v := range vars {
		sized([]byte(v.Name))
		sized(v.Data)
		b = le.AppendUint32(append(b, v.GUID[:]...), v.Attributes)
		if v.Attributes&timeAuthenticated != 0 {
			if v.Signer == nil {
				v.Signer = noSigner[:]
			}
			b = append(b, v.Time[:]...)
			sized(v.Signer)
		}
	}
	return b
}

func wrap(list, dictionary []byte) []byte {
	body := bytes.NewBuffer(make([]byte, 4))                                // version 0
	w, _ := zlib.NewWriterLevelDict(body, zlib.BestCompression, dictionary) // the level is valid
	w.Write(list)
	w.Close()
	return append(le.AppendUint32([]byte(ec2Magic), checksum(body.Bytes())), body.Bytes()...)
}
