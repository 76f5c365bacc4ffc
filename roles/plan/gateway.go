package plan

import "time"

// GatewayAfter is how long after its last lease a gateway is replaced.
//
// In a zone with several heads, a host answers for public addresses only until StopAfter has passed since it asked
// for its last lease. Its kernel enforces that, so the margin need not cover a slow or frozen eucad.
//
// For the gateway, a lease counts only if another host granted it, and only if the Grant's Term is not later than
// that of the plan which its network has. So an old gateway that returns claims nothing from its old plan. The
// gateway of a zone with two heads also takes the leader's Grant, or the death of the other head would stop it.
const GatewayAfter = 30 * time.Second

const _ = uint(GatewayAfter - StopAfter - 5*time.Second) // doesn't compile if the margin is less

// In a zone with cloud.RedundantHeads heads or more, the gateway asks for short leases. The two times of such a Grant
// replace StopAfter and GatewayAfter, for public addresses only. Gateway and head both use those that the Grant
// states, and a host of version 0.11.0 neither asks for a short one nor grants it.
const (
	ShortLeaseEvery   = time.Second
	ShortLease        = 10 * time.Second
	ShortGatewayAfter = 12 * time.Second // the margin covers a slow write to the kernel, and the rates of clocks
)

// A GrantRequest is the body of a call to GrantPath.
type GrantRequest struct {
	Short bool `json:",omitempty"`
}

// AnswerFor returns how long after asking for g a host may answer for public addresses.
func (g Grant) AnswerFor() time.Duration {
	if g.Short {
		return ShortLease
	}
	return StopAfter
}

// ReplaceAfter returns how long after granting g a head takes the gateway to have stopped answering by it.
func (g Grant) ReplaceAfter() time.Duration {
	if g.Short {
		return ShortGatewayAfter
	}
	return GatewayAfter
}

// ConfirmPath of the front end takes a Confirmed from each head of a zone that has several, and returns a Grant.
const ConfirmPath = "/confirm"

// A Confirmed says which Term and Growth of its Zone a head has saved and put into effect.
type Confirmed struct {
	Term, Growth uint64
}
