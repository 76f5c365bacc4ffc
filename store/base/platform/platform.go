// Package platform has the system calls that differ between Linux and macOS.
//
// Real hosts need Linux. macOS runs only the simulator, replay and trace, and no test runs there. Each function has the
// same contract on both systems: on macOS it uses an equivalent or fails, and only a hint may do nothing.
package platform

// Hangup says how much of a connection the peer has closed.
type Hangup int32

// The values are bits, so that observations can be accumulated.
const (
	HalfClosed Hangup = 1 << iota // its sending side; with TCP, a complete close looks the same
	Closed
)
