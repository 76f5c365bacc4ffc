// Package channel is what the front end and a database's supervisor say to each other over the control channel. A guest
// keeps its supervisor across upgrades of eucad, so paths and fields may only be added.
package channel

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/netip"
	"time"

	"eucad/api/rds/engine"
)

// The paths. All take POST, with JSON unless it says otherwise.
const (
	ApplyPath   = "/apply"     // a Desired
	StatusPath  = "/status"    // a Status; answers with the first that differs
	ClockPath   = "/clock"     // a time.Duration to add; answers with the time
	LogPath     = "/log"       // a LogRequest; answers with a piece
	FlushPath   = "/log/flush" // has the current or next LogRequest answered at once
	RestorePath = "/restore"   // pieces, each after its length in 4 bytes, and then the length 0
)

// A Role is what a server does.
type Role string

// The roles.
const (
	Primary Role = "primary"
	Replica Role = "replica"
	Stopped Role = "stopped"
)

// A Desired is the complete state that the front end wants of a server.
type Desired struct {
	// Version orders states, so that a deposed front end cannot bring back an older one.
	Version uint64

	// Echo is the front end's Digest. A supervisor cannot compute that, because it may not know all fields.
	Echo string

	DatabaseID string // a volume that has another one's is a restored copy
	Epoch      uint64 // a server refuses one that is older than its volume's
	Role       Role
	New        bool // only then may a blank volume get an empty database
	engine.Settings

	// Partner is the primary of the standby, or the standby of a primary. A primary asks it for leases, and needs one
	// while Settings.Standby is set. Term grows whenever that is set.
	Partner netip.Addr
	Term    uint64

	// Until makes a restored copy wait for its log, and replay it to that time.
	Until time.Time `json:",omitzero"`
}

// Digest identifies d's content. It leaves out what differs between front ends.
func (d Desired) Digest() string {
	d.Version, d.Echo, d.TLSCert, d.TLSKey = 0, "", "", ""
	text, _ := json.Marshal(d) // all of its types can be encoded
	return fmt.Sprintf("%.12x", sha256.Sum256(text))
}

// A Phase is how far a server has come.
type Phase string

// The phases.
const (
	Idle     Phase = "idle" // it has no Desired yet, or its engine has stopped as that says
	Starting Phase = "starting"
	NeedsLog Phase = "needs-log"
	Serving  Phase = "serving"
	NoLease  Phase = "no-lease"
	Failing  Phase = "failing" // it keeps trying
)

// A Status is what a server reports. It changes rarely, because each change wakes the front end.
type Status struct {
	Phase   Phase
	Problem string `json:",omitempty"`
	Version uint64 // of the newest Desired that it has accepted
	Applied string // the Echo of the last that it has carried out

	// Its volume says:
	Database string
	Epoch    uint64
	Primary  bool // in that epoch

	Rejected   string `json:",omitempty"` // the parameters that it runs without, separated by spaces
	SizeGiB    int64  // of its file system
	NeedsSpace bool   `json:",omitempty"`
	Full       bool   `json:",omitempty"`

	Hangs       bool `json:",omitempty"` // its engine runs, but has not answered for long
	VolumeFails bool `json:",omitempty"`

	// Of a replica:
	CaughtUp      bool   `json:",omitempty"`
	Broken        string `json:",omitempty"`
	PrimarySilent bool   `json:",omitempty"` // the standby is asked for no lease

	// Of a primary:
	InSyncTerm  uint64 `json:",omitempty"` // in which its standby has been seen to have every commit
	StandbyLost bool   `json:",omitempty"` // it grants no lease, or confirms no commit
}

// A Cursor is a position in a transaction log.
type Cursor struct {
	File   string
	Offset int64
	Sum    uint32 // of the bytes before it, which tells a log that has been rolled back and written again
}

// A LogRequest asks for the log after a position, which the archive has. With the zero Cursor, it asks where the log
// ends.
type LogRequest struct{ After Cursor }

// A Piece is the first line of a piece of the log. The rest is a part of one file, compressed, and encrypted with a key
// on the volume. So the archive is useless without a snapshot, and without that one's KMS key.
type Piece struct {
	End   Cursor
	Bytes int64     // of log
	Time  time.Time `json:",omitzero"`  // no earlier commit is after End; zero if more is waiting
	Gap   bool      `json:",omitempty"` // the server's log does not continue at the request's position
}

// Line returns the encoded line.
func (p Piece) Line() []byte {
	line, _ := json.Marshal(p) // all of its types can be encoded
	return append(line, '\n')
}

// MaxPiece limits the bytes of a piece, with its first line.
const MaxPiece = 5 << 20
