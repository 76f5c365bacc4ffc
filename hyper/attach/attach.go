// Package attach defines live connections to a guest's serial port and screen. It imports nothing, so that
// drivers, nodes and the API share its names and errors.
//
// A stream's Read returns io.EOF when the guest stops, migrates or is removed. Attaching again may then work.
// It does not after an error for which Permanent is true.
package attach

import "errors"

// The ports of a guest.
const (
	Serial = "serial" // raw bytes of the first serial port
	Screen = "screen" // RFB (RFC 6143) without authentication; the server speaks first

	Control = "control" // of a service guest; see package control
)

// A Refusal is in the chain of an error that another try would meet again. Its text is a lower-case phrase that
// the guest's owner may read.
type Refusal string

func (r Refusal) Error() string { return string(r) }

// ErrReplaced is what Read returns once a newer stream has taken the port. Do not attach again unless the user
// asks, or two clients will take it from each other forever.
const ErrReplaced Refusal = "another connection has taken over"

// ErrNotRunning says that the guest does not run on its host now. It may be starting or migrating.
var ErrNotRunning = errors.New("the instance is not running")

// Permanent reports whether err has a Refusal in its chain. Any other error is worth a retry.
func Permanent(err error) bool {
	_, ok := errors.AsType[Refusal](err)
	return ok
}

// CheckPort refuses an unknown port.
func CheckPort(port string) error {
	if port != Serial && port != Screen && port != Control {
		return Refusal("an instance has only the ports serial and screen")
	}
	return nil
}
