package cloud

import (
	"cmp"
	"time"
)

// An Account owns resources; nothing of one account is visible to another.
type Account struct {
	ID      string // 12 digits
	Name    string
	Created time.Time
	Limits  Limits `json:",omitzero"`

	Tenant string `json:",omitempty"` // of a companion: the account whose service guests it owns

	Metadata MetadataDefaults `json:",omitzero"` // of instances whose launch says nothing of it

	EncryptVolumes bool   `json:",omitempty"` // that are new, whatever a request says
	VolumeKey      string `json:",omitempty"` // the ARN of their default KMS key; "" for aws/ebs

	BlockPublicSnapshots string `json:",omitempty"` // BlockAllSharing, BlockNewSharing or ""
	BlockPublicImages    bool   `json:",omitempty"`

	SerialConsole bool `json:",omitempty"` // its users may connect to serial ports and screens

	Suspended bool `json:",omitempty"` // its calls are refused, and what it has stays

	// Held says that a restore has undone its changes, and has suspended it until the operator confirms that.
	// StaysSuspended says that the operator has suspended it too.
	Held           bool `json:",omitempty"`
	StaysSuspended bool `json:",omitempty"`

	// DeleteAt is when a closed account is deleted. It is suspended until then, and resuming it clears this.
	DeleteAt time.Time `json:",omitzero"`

	// SessionEpoch changes when the operator revokes the account's sessions. It is random, because a time would
	// depend on the clock, and a counter would repeat after a restore.
	SessionEpoch string `json:",omitempty"`

	State AccountState `json:",omitempty"`
	Since time.Time    `json:",omitzero"`  // of State, when it is not active
	Late  string       `json:",omitempty"` // what State waits for, once that takes longer than usual
}

// EC2's states of block public access for snapshots and images.
const (
	BlockAllSharing = "block-all-sharing"
	BlockNewSharing = "block-new-sharing"
	Unblocked       = "unblocked"
)

// MetadataDefaults are what an account wants of its new instances' MetadataOptions; zero
// values say nothing.
type MetadataDefaults struct {
	Tokens, Endpoint, Tags string `json:",omitempty"`
	HopLimit               int64  `json:",omitempty"`
	TokensEnforced         string `json:",omitempty"` // "enabled" or "disabled"
}

// Allow returns a Fault if the account enforces IMDSv2 and o would serve IMDSv1.
func (d *MetadataDefaults) Allow(o MetadataOptions) error {
	if d.TokensEnforced == "enabled" && o.Endpoint == "enabled" && o.Tokens != "required" {
		return Faultf("UnsupportedOperation",
			"You can't use IMDSv1 because httpTokensEnforced is enabled for this account. Set HttpTokens to required.")
	}
	return nil
}

// Apply has o be as d wants.
func (d *MetadataDefaults) Apply(o *MetadataOptions) {
	o.Tokens, o.Endpoint, o.Tags = cmp.Or(d.Tokens, o.Tokens), cmp.Or(d.Endpoint, o.Endpoint), cmp.Or(d.Tags, o.Tags)
	o.HopLimit = cmp.Or(d.HopLimit, o.HopLimit)
}

// An AccountState is where an account is in its life.
type AccountState string

const (
	AccountActive   AccountState = ""         // its keys are good
	AccountDeleting AccountState = "deleting" // its keys are not, and its instances end
	AccountPurging  AccountState = "purging"  // they have ended, and all else of it is about to go
	AccountDeleted  AccountState = "deleted"  // there is no row of it any more
)

// Standing tells in a word how the account is.
func (a *Account) Standing() string {
	if a.State == AccountActive && a.Held {
		return "held"
	}
	if a.State == AccountActive && a.Suspended {
		return "suspended"
	}
	return cmp.Or(string(a.State), "active")
}

// CheckActive returns a Fault if the account is suspended or is being deleted. Nothing new may then start for it.
func (a *Account) CheckActive() error {
	if a.State != AccountActive || a.Suspended {
		return Faultf("Blocked", "The account %s is %s. Ask the operator of this cloud.", a.ID, a.Standing())
	}
	return nil
}

// CheckNotHeld returns a Fault for an operator's order that a hold would keep from taking effect.
func (a *Account) CheckNotHeld() error {
	if a.Held {
		return Faultf("IncorrectState", "A restore holds the account %s. First run eucad restore --confirm %[1]s.", a.Name)
	}
	return nil
}

// Move changes the state.
func (a *Account) Move(to AccountState, now time.Time) { a.State, a.Since, a.Late = to, now, "" }

// An AccessKey signs API calls for an account.
type AccessKey struct {
	ID        string // "AKIA" and 16 characters
	AccountID string
	UserID    string `json:",omitempty"` // the unique ID of its IAM user; "" for a root key
	Sealed    []byte // the secret, encrypted with the key beside the store
	Inactive  bool
	Created   time.Time
	Used      time.Time `json:",omitzero"`  // last, to within minutes
	UsedFrom  string    `json:",omitempty"` // the address of who did
	UsedFor   string    `json:",omitempty"` // the service that it was last used for
}
