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

// ConfirmPath of the front end takes a Confirmed from each head of a zone that has several, and returns a Grant.
const ConfirmPath = "/confirm"

// A Confirmed says which Term and Growth of its Zone a head has saved and put into effect.
type Confirmed struct {
	Term, Growth uint64
}
