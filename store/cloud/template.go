package cloud

import (
	"encoding/json"
	"strconv"
	"time"
)

// A Template is a launch template. What it says is in its versions.
type Template struct {
	ID        string
	AccountID string
	Name      string
	Created   time.Time
	Default   int64 // version for who names none
	Latest    int64 // number of the newest version that there has been
}

// A TemplateVersion is what a Template says, which never changes.
type TemplateVersion struct {
	TemplateID  string
	AccountID   string
	Number      int64
	Description string `json:",omitempty"`
	Created     time.Time

	// Data is EC2's RequestLaunchTemplateData, without what is not there. The store has it only in Sealed, because its
	// user data may hold secrets.
	Data   json.RawMessage `json:",omitempty"`
	Sealed []byte          `json:",omitempty"`
}

// Key names the version among all of the cloud.
func (v *TemplateVersion) Key() string { return v.TemplateID + "/" + strconv.FormatInt(v.Number, 10) }
