// Package testguest is the guest that eucad selftest boots.
//
// It needs no download: its kernel and drivers are the host's, and its only program is eucad's own static binary,
// which runs as init from a ramdisk. The front end sends it requests over the serial port, one JSON object on each
// line, so that a guest whose network is broken can still say so.
package testguest

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"math/rand/v2"
	"net/netip"
	"time"
)

// An Op is an operation of the guest.
type Op string

// The operations. Each reads the fields of the Request that it names.
const (
	Hello     Op = "hello"     // returns Text that is unique to this boot
	Configure Op = "configure" // configures the network by DHCP, and returns the MTU as Size
	Metadata  Op = "metadata"  // returns the metadata at the path Text
	Resolve   Op = "resolve"   // returns the address of the name Text
	Write     Op = "write"     // writes Pattern(Text) to Disk
	Verify    Op = "verify"    // compares Disk with Pattern(Text)
	Ping      Op = "ping"      // returns the Size of the largest packet that Addr answers, up to the MTU; 0 for none
	Connect   Op = "connect"   // calls Fetch with Addr and Text
)

// A Request asks for an operation. The guest performs it once, however often the request is repeated.
type Request struct {
	ID      int
	Op      Op
	Timeout time.Duration // for which the guest retries
	Text    string        `json:",omitempty"`
	Addr    netip.Addr    `json:",omitzero"`
	Disk    int           `json:",omitempty"` // 0 is the root volume
}

// A Response is the outcome of the Request with the same ID.
type Response struct {
	ID    int
	Error string `json:",omitempty"`
	Text  string `json:",omitempty"`
	Size  int    `json:",omitempty"`
}

// The prefixes tell messages from the kernel's output, and a response from the terminal's echo of its request.
const (
	requestPrefix  = "selftest? "
	responsePrefix = "selftest! "
)

// encode starts with a line break, because the port may hold part of another line.
func encode(prefix string, message any) []byte {
	b, _ := json.Marshal(message) // only plain fields
	return []byte("\n" + prefix + string(b) + "\n")
}

func decode(prefix string, line []byte, message any) bool {
	b, ok := bytes.CutPrefix(line, []byte(prefix))
	return ok && json.Unmarshal(b, message) == nil
}

// PatternSize is the length of a Pattern.
const PatternSize = 1 << 20

// Pattern returns bytes that depend only on the seed.
func Pattern(seed string) []byte {
	b := make([]byte, PatternSize)
	rand.NewChaCha8(sha256.Sum256([]byte(seed))).Read(b)
	return b
}
