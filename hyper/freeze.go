package hyper

import "context"

// Why a guest's file systems were not frozen.
const (
	ErrNoAgent     Refusal = "no guest agent responds"
	ErrAgentFailed Refusal = "the guest agent failed or was too slow"
	ErrNotRunning  Refusal = "the instance is not running"
)

// A Freezer is a Driver that freezes file systems through an agent in the guest, which it does not trust.
// Its Send thaws a guest first, or fails, because nobody would thaw the copy.
type Freezer interface {
	// Freeze flushes a guest's mounted file systems and blocks writes to them. Call Thaw even after an error: a
	// slow agent may still freeze them.
	Freeze(ctx context.Context, id string) error

	// Thaw undoes Freeze, and reports whether the file systems were still frozen. It does nothing for a machine
	// that Frozen does not list.
	Thaw(ctx context.Context, id string) (held bool, err error)

	// Frozen lists the machines that may need Thaw, including those that an earlier process froze.
	Frozen() []string
}
