package postgres

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"os"
)

const controlFile = "global/pg_control"

// Offsets in ControlFileData of src/include/catalog/pg_control.h, which are the same from 15 to 18.
const (
	stateAt            = 16
	minRecoveryPointAt = 136 // 8 bytes, and 4 for its timeline
	limitsEnd          = 200
)

// The values of its state for a primary that has not shut down.
const (
	inCrashRecovery = 4
	inProduction    = 6
)

// limitsAt locates the parameters of which a replica needs at least its primary's values.
var limitsAt = map[string]int{
	"max_connections": 180, "max_worker_processes": 184, "max_prepared_transactions": 192,
	"max_locks_per_transaction": 196,
}

var (
	order      = binary.NativeEndian
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
)

// A control is the content of the control file.
type control struct {
	bytes []byte
	sumAt int
}

func (e *Engine) readControl() (control, error) {
	b, err := os.ReadFile(e.data(controlFile))
	if err != nil {
		return control{}, err
	}
	// The checksum is the last field, whose offset depends on the version.
	for n := limitsEnd; n+4 <= min(len(b), 512); n += 4 {
		if crc32.Checksum(b[:n], castagnoli) == order.Uint32(b[n:]) {
			return control{b, n}, nil
		}
	}
	return control{}, errors.New(controlFile + " is damaged")
}

func (e *Engine) writeControl(c control) error {
	order.PutUint32(c.bytes[c.sumAt:], crc32.Checksum(c.bytes[:c.sumAt], castagnoli))
	return e.host.WriteFile(e.data(controlFile), bytes.NewReader(c.bytes))
}

// renew replaces the system identifier, which it returns, and the key from which unknown users' salts derive.
func (c control) renew() []byte {
	rand.Read(c.bytes[:8])
	order.PutUint64(c.bytes, order.Uint64(c.bytes)>>1) // SQL shows it with a sign
	rand.Read(c.bytes[c.sumAt-32 : c.sumAt])
	return c.bytes[:8]
}

// forgetPromotion makes a standby apply all of its own log before it takes its data for consistent. Until its first
// checkpoint, a promoted server's file still says that the data is consistent at the point of the promotion.
func (c control) forgetPromotion() {
	if state := order.Uint32(c.bytes[stateAt:]); state == inProduction || state == inCrashRecovery {
		clear(c.bytes[minRecoveryPointAt:][:12])
	}
}

// exceeding returns the primary's limits that are above those in parameters.
func (c control) exceeding(parameters map[string]string) map[string]string {
	higher := map[string]string{}
	for name, at := range limitsAt {
		if limit := uint64(order.Uint32(c.bytes[at:])); limit > number(parameters[name]) {
			higher[name] = decimal(limit)
		}
	}
	return higher
}
