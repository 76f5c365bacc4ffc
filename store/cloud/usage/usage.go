// Package usage adds up what accounts have used.
//
// The store notes an Event in each transaction that changes what somebody uses. A Ledger turns
// events into hours, which are kept in a Sheet for each account and day, and a Report sums those up.
// From the same events the Ledger measures the Service that accounts received.
//
// Lengths of time are those of a meter that only goes forward. The clock on the wall tells no more than
// which hour they belong to: set back, it has an hour hold more, and set ahead it leaves some
// empty, while sums stay what they are.
package usage

import (
	"bytes"
	"compress/gzip"
	"encoding/gob"
	"errors"
	"io"
	"sync"
	"time"
)

// What is used.
const (
	Instance   = "instance"
	VCPU       = "vcpu"   // of instances that run
	Memory     = "memory" // the same
	Device     = "device" // the same: GPUs and other PCI devices
	Volume     = "volume"
	Snapshot   = "snapshot" // by the size of its volume
	Address    = "address"  // public IPv4
	Traffic    = "traffic"  // of instances
	S3Storage  = "s3-storage"
	S3Requests = "s3-requests"
	S3Traffic  = "s3-traffic"

	Reservation = "reservation" // slots of Capacity Reservations and Capacity Blocks
	Host        = "host"        // Dedicated Hosts

	BorrowedNode = "borrowed-node" // from a batch system, by the cloud rather than an account
	BorrowedCPU  = "borrowed-cpu"  // of those nodes

	LoadBalancer = "load-balancer"
	HostedZone   = "hosted-zone"
	HealthCheck  = "health-check" // of Route 53
	Alarm        = "alarm"
	Dashboard    = "dashboard"

	SQSRequests = "sqs-requests"
	SNSRequests = "sns-requests"
	Events      = "events" // of PutEvents

	LambdaRequests = "lambda-requests"
	LambdaDuration = "lambda-duration" // noted as MiB of memory times milliseconds

	DBInstance = "db-instance" // a standby counts as another
	DBStorage  = "db-storage"
	DBSnapshot = "db-snapshot" // by the size of its volume

	SSMCommands = "ssm-commands" // one for each instance that is sent one
	SSMSessions = "ssm-sessions"

	Metrics            = "custom-metrics" // of CloudWatch, for each hour in which they receive data
	CloudWatchRequests = "cloudwatch-requests"
	LogIngestion       = "log-ingestion"
	LogStorage         = "log-storage"
)

// States of an address, a reserved slot and a Dedicated Host.
const (
	InUse = "in-use"
	Idle  = "idle"
)

// Running is the state of instances that have their CPUs and memory.
const Running = "running"

const pending = "pending"

const (
	hourMS = int64(time.Hour / time.Millisecond)
	dayMS  = 24 * hourMS
	gib    = 1 << 30
)

// units are those of reports, and how much of what is noted makes one.
var units = map[string]struct {
	name string
	per  int64
}{
	Instance: {"hours", hourMS}, VCPU: {"hours", hourMS}, Memory: {"GiB-hours", 1024 * hourMS}, Device: {"hours", hourMS},
	Volume: {"GiB-hours", hourMS}, Snapshot: {"GiB-hours", hourMS}, Address: {"hours", hourMS},
	Traffic: {"GiB", gib}, S3Storage: {"GiB-hours", gib * hourMS}, S3Requests: {"requests", 1}, S3Traffic: {"GiB", gib},
	Reservation: {"hours", hourMS}, Host: {"hours", hourMS}, LoadBalancer: {"hours", hourMS},
	BorrowedNode: {"hours", hourMS}, BorrowedCPU: {"hours", hourMS},
	HostedZone: {"hours", hourMS}, HealthCheck: {"hours", hourMS},
	Alarm: {"hours", hourMS}, Dashboard: {"hours", hourMS},
	SQSRequests: {"requests", 1}, SNSRequests: {"requests", 1}, Events: {"requests", 1},
	SSMCommands: {"requests", 1}, SSMSessions: {"requests", 1},
	LambdaRequests: {"requests", 1}, LambdaDuration: {"GiB-seconds", 1024 * 1000},
	DBInstance: {"hours", hourMS}, DBStorage: {"GiB-hours", hourMS}, DBSnapshot: {"GiB-hours", hourMS},
	LogIngestion: {"GiB", gib}, LogStorage: {"GiB-hours", gib * hourMS},
	Metrics: {"hours", 1}, CloudWatchRequests: {"requests", 1},
}

// A Kind is what is used, with all that reports tell apart.
type Kind struct {
	What  string `json:"w,omitempty"`
	Type  string `json:"t,omitempty"`
	Zone  string `json:"z,omitempty"`
	State string `json:"s,omitempty"`

	// Market is how an instance or reserved capacity was bought. On-demand is stored as ""; see MarketName.
	Market string `json:"b,omitempty"`

	// Of an instance:
	CPUs      int  `json:"c,omitempty"`
	MemoryMiB int  `json:"m,omitempty"`
	Devices   int  `json:"dv,omitempty"`
	Unsure    bool `json:"u,omitempty"` // it was last seen so; its node was lost, or the front end away
	Quoted    bool `json:"-"`           // the Ledger charged it at the Spot price
}

// An Event is something that happened to a resource.
type Event struct {
	Op      Op     `json:"o,omitempty"`
	Account string `json:"a"`
	ID      string `json:"i,omitempty"` // of the resource
	Kind
	N     int64  `json:"n,omitempty"` // instances, addresses, requests; GiB of disks; else bytes
	Key   string `json:"k,omitempty"` // of a tag
	Value string `json:"v,omitempty"`

	Price float64 `json:"p,omitempty"`  // for Priced
	In    string  `json:"r,omitempty"`  // the reservation or Dedicated Host that an instance occupies
	Wall  int64   `json:"at,omitempty"` // for Refused and Stalled, which are stored later than they happen
	Health
}

// An Op is the sort of an Event. Its numbers are stored.
type Op int

const (
	Holds    Op = iota // from now on it takes N of a Kind
	Takes              // it has taken N of a Kind, once
	Tagged             // it has the tag from now on
	Untagged           // or no longer
	Deleted            // it is gone; without an ID, all of the account is
	Priced             // Spot instances of a Type and Zone cost Price from now on
	Refused            // N requests for a Type in a Zone were refused for lack of capacity
	Stalled            // a disk of the instance could not do I/O for N milliseconds from Wall on, because of Cause
)

// A Moment is when something happened, in milliseconds.
type Moment struct {
	At   int64 // by the meter
	Wall int64 // Unix time
	Away int64 // for so long after the Moment before it there was no front end
}

// SetSince reports whether the clock on the wall was set between an earlier moment and m.
func (m Moment) SetSince(was Moment) bool {
	const drift = 1000
	off := m.Wall - m.At - (was.Wall - was.At)
	return off > drift || off < -drift
}

// Pack returns a Ledger, Part or Sheet as it is stored.
func Pack(v any) ([]byte, error) {
	var b bytes.Buffer
	z := packers.Get().(*gzip.Writer)
	defer packers.Put(z)
	z.Reset(&b)
	err := errors.Join(gob.NewEncoder(z).Encode(v), z.Close())
	return b.Bytes(), err
}

// packers are reused, because each takes a megabyte, and a roll-up packs twice for each account.
var packers = sync.Pool{New: func() any {
	z, _ := gzip.NewWriterLevel(nil, gzip.BestSpeed) // the level is valid
	return z
}}

// Unpack is the reverse of Pack. No bytes leave v as it is.
func Unpack(b []byte, v any) error {
	if len(b) == 0 {
		return nil
	}
	z, err := gzip.NewReader(bytes.NewReader(b))
	if err == nil {
		b, err = io.ReadAll(z) // to its end, where the checksum is
	}
	if err != nil {
		return err
	}
	return gob.NewDecoder(bytes.NewReader(b)).Decode(v)
}
