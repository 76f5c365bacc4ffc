package plan

import (
	"time"

	"eucad/hyper"
)

// FreezePath, of a node, takes a Freeze and returns a FreezeResult.
const FreezePath = "/freeze"

const (
	// FreezeTime limits the wait for a guest to freeze, including the wait for its turn.
	FreezeTime = time.Minute

	// MaxFrozen is how long a node waits for the request to thaw, before it thaws the guest by itself.
	MaxFrozen = 15 * time.Second
)

// A Freeze asks a node to freeze or thaw a guest's file systems. It is a call and no part of the plan, because a
// node keeps following its last plan when it is cut off.
type Freeze struct {
	Instance string
	Token    string // pairs a thaw with its freeze
	Thaw     bool   `json:",omitempty"`
}

// A FreezeResult has no Refusal if the file systems are frozen or, for a thaw, were frozen until then.
type FreezeResult struct {
	Refusal hyper.Refusal `json:",omitempty"`
}
