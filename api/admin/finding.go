package admin

import (
	"fmt"
	"time"

	"eucad/store/base/trouble"
)

// A Finding is what a look at a host says of one thing: whether it is right, and
// if not, how to fix it.
type Finding struct {
	Host string `json:"host,omitempty"` // "": this one
	OK   bool   `json:"ok"`
	What string `json:"what"`
	Fix  string `json:"fix,omitempty"`

	Skipped bool `json:"skipped,omitempty"` // it could not be checked; OK is false, but it is not a failure
	Note    bool `json:"note,omitempty"`    // OK is true, but an operator should know
	Warning bool `json:"warning,omitempty"` // a Note that will become a failure unless an operator acts

	Key     string `json:"key,omitempty"` // see Identity
	Settled bool   `json:"-"`             // its source keeps it from coming and going, so it is reported at once
	Cached  bool   `json:"-"`             // it comes from a checkup, and may have ended since

	ownTrouble bool // of this front end, as a checkup has found it
}

// TroubleFinding returns a trouble of a running eucad as a Finding.
func TroubleFinding(t trouble.Trouble) Finding {
	return Finding{What: fmt.Sprintf("%s, since %s: %s", t.What, t.Since.Format(time.DateTime), t.Why), Fix: t.Fix,
		Key: keyTrouble + t.What}
}
