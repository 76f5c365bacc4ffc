// Package engine defines how the supervisor in a database's guest drives PostgreSQL or MySQL.
package engine

import (
	"context"
	"net/netip"
	"syscall"
	"time"
)

// A Host is where an engine runs.
type Host struct {
	Pack string // the mounted pack, with the programs and an initialized data directory
	Dir  string // the mounted volume; see the constants below
	Run  string // an empty directory that does not survive a reboot, for sockets, configuration and keys

	UID, GID int // of the engine's processes, which own Dir's subdirectories and Run

	Confine func(*syscall.SysProcAttr) // if set, it limits each of those processes

	Listen netip.Addr   // unspecified in a guest
	Peers  netip.Prefix // only these addresses may replicate
}

// The subdirectories of Host.Dir that an engine uses.
const (
	DataDir = "data"
	LogsDir = "logs" // text files for people, which the engine opens with O_APPEND; the supervisor truncates them
	TempDir = "tmp"
)

// Settings are everything that an engine should be.
type Settings struct {
	Server          string // this one's ID: up to 32 lower-case letters and digits
	Port            int
	CPUs, MemoryMiB int
	Parameters      map[string]string // from package parameter, with formulas evaluated
	TLSCert, TLSKey string            // PEM

	// Open admits clients. Without it, the engine admits only its supervisor and its replicas.
	Open bool

	// A primary creates the master user and its first database if the user does not exist, which needs Password.
	// Otherwise "" keeps the password.
	MasterUser, Database, Password string

	Secret string // the password with which replicas log in

	// A replica follows Source, if that is valid. With Acknowledge, it is the one that commits may wait for. With
	// CatchingUp too, none does yet, so it may receive faster by flushing less.
	Source                  netip.AddrPort
	Acknowledge, CatchingUp bool

	// With Standby, a primary's commits wait until that server has them on its disk, however long that takes. Clearing
	// it releases them.
	Standby string

	// A primary keeps its log for Replicas, also before they first connect, and with Archive until Release. It keeps at
	// most about LogLimit bytes for them, whatever they then miss.
	Replicas []string
	Archive  bool
	LogLimit int64
}

// A State is what a running engine says of itself.
type State struct {
	Connections        int // of clients
	UsedTransactionIDs int // since the oldest that PostgreSQL has not frozen

	Replica   bool          // it takes no writes until Promote
	Streaming bool          // a replica is connected to its source
	Received  bool          // and has nearly all of its log, so that waiting for it would not stall commits
	Lag       time.Duration // 0 if a replica has applied all that its source has sent
	Broken    string        // why a replica can never continue, so that it must be replaced

	// These describe Settings.Standby:
	StandbyConnected bool
	StandbyHasAll    bool   // it has on its disk every commit that was ever reported to a client
	Waiting          bool   // some commit waits for it
	Acknowledged     uint64 // changes whenever it confirms more
}

// A LogFile is a file of the transaction log. Its first Size bytes are on the disk, and never change.
type LogFile struct {
	Name string
	Size int64
}

// An Engine is one database server. The supervisor makes one call at a time, except that Kill, State, LogFiles and
// Release may come at any time. Each method may be interrupted by a power failure, and is then called again.
type Engine interface {
	// Version returns that of the pack, such as "17.10".
	Version() string

	// Create fills the empty DataDir from the pack. No key or identifier may be the same as in another database.
	Create(ctx context.Context) error

	// Adopt prepares a copy of a primary's volume, taken at any moment, to run as another server: a replica, or the
	// primary of a restored database. The engine is stopped.
	Adopt(ctx context.Context, replica bool) error

	// Replay follows Adopt, and applies the commits up to a time from the log files in dir. The files are complete from
	// their first byte, the last may end anywhere, and some of their commits are in the data already. It is no error if
	// they end before that time, or if there are none. Replay may leave the engine running, as Start would.
	Replay(ctx context.Context, s Settings, dir string, until time.Time) error

	// Start returns when the engine answers its supervisor, however long its recovery takes. It does nothing if the
	// engine runs. Data that was a replica's starts as a replica. s.Open is false, and s.Standby is in force from the
	// first commit. After an error, no process is left.
	Start(ctx context.Context, s Settings) error

	// Configure applies s to the running engine, apart from Port, the size, and parameters that need a restart. It
	// returns the parameters that the engine has refused, and applies the others.
	Configure(ctx context.Context, s Settings) (rejected []string, err error)

	// Promote makes a replica a primary, after it has applied all that it has received.
	Promote(ctx context.Context) error

	State(ctx context.Context) (State, error)

	// Running reports whether the engine's main process exists.
	Running() bool

	// Stop shuts the engine down cleanly, also if commits wait for a standby, which then must not succeed. It kills the
	// engine when ctx ends.
	Stop(ctx context.Context) error

	// Kill ends all of the engine's processes at once, and returns when no client can get another answer.
	Kill()

	// LogDir returns the directory of the transaction log.
	LogDir() string

	// LogFiles lists what a primary has of its log, oldest first, and at least one file. The list has every commit that
	// was reported to a client before the call. A snapshot from after the call, with the log from the list's end on,
	// must be enough for Replay.
	LogFiles(ctx context.Context) ([]LogFile, error)

	// Release says that the archive has the log up to a position. The file with that position stays.
	Release(ctx context.Context, upTo LogFile) error
}
