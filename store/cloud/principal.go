package cloud

import (
	"maps"
	"time"
)

// A PrincipalType is a kind of caller, as CloudTrail names it.
type PrincipalType string

// The types of principals.
const (
	RootUser      PrincipalType = "Root" // in a session of GetSessionToken; a root key has no Principal
	IAMUser       PrincipalType = "IAMUser"
	AssumedRole   PrincipalType = "AssumedRole"
	FederatedUser PrincipalType = "FederatedUser"
)

// A Principal is the identity within an account that signed a request. Requests share it, so it is read-only.
type Principal struct {
	Type    PrincipalType
	Account string

	// The user or role. A federated user has those of its issuer, and the root user has none.
	ID   string `json:",omitempty"` // unique: a later user or role of the same name has another
	ARN  string `json:",omitempty"`
	Name string `json:",omitempty"`

	Session *Session `json:",omitempty"` // nil for a long-term access key
}

// A Session is what temporary credentials carry.
type Session struct {
	Name            string `json:",omitempty"` // of a role session or a federated user
	Issued, Expires time.Time
	MFA             time.Time `json:",omitzero"` // when the user gave an MFA code
	SourceIdentity  string    `json:",omitempty"`
	Console         bool      `json:",omitempty"` // a login to the web console; its credentials never leave eucad

	// Login is the ID of the web console's session with which this one ends. Only a token keeps it, so that stored work,
	// such as a stack's update, outlasts a logout as it outlasts the credentials' expiry.
	Login string `json:"-"`

	Policy     string   `json:",omitempty"`
	PolicyARNs []string `json:",omitempty"`

	Tags           map[string]string `json:",omitempty"`
	TransitiveTags []string          `json:",omitempty"`

	// Keys are further condition keys, such as ec2:SourceInstanceARN and the claims of a web identity.
	Keys map[string][]string `json:",omitempty"`

	// Epochs has the SessionEpoch of its account, and of each account from which a chain of roles led to it.
	Epochs map[string]string `json:",omitempty"`
}

// Login returns the Login of p's session, or "". p may be nil.
func (p *Principal) Login() string {
	if p == nil || p.Session == nil {
		return ""
	}
	return p.Session.Login
}

// SessionEpochs returns a copy of the Epochs of p's session, or nil if it has none. p may be nil.
func (p *Principal) SessionEpochs() map[string]string {
	if p == nil || p.Session == nil {
		return nil
	}
	epochs := map[string]string{p.Account: ""} // a token of 0.10.0 has none
	maps.Copy(epochs, p.Session.Epochs)
	return epochs
}

// An Origin describes the request that asked for background work.
type Origin struct {
	Keys      map[string][]string // the condition keys of the caller and the request
	AccessKey string              `json:",omitempty"` // the ID of a long-term key; "" for a session
	Epochs    map[string]string   // as those of a Session, at the time of the request
}

// RootARN returns the ARN of an account's root user.
func RootARN(account string) string { return "arn:aws:iam::" + account + ":root" }

// Identity returns the ARN and the user ID that GetCallerIdentity reports. p is nil for a root key of account.
func (p *Principal) Identity(account string) (arn, userID string) {
	switch {
	case p == nil || p.Type == RootUser:
		return RootARN(account), account
	case p.Type == AssumedRole:
		return "arn:aws:sts::" + p.Account + ":assumed-role/" + p.Name + "/" + p.Session.Name, p.ID + ":" + p.Session.Name
	case p.Type == FederatedUser:
		return "arn:aws:sts::" + p.Account + ":federated-user/" + p.Session.Name, p.Account + ":" + p.Session.Name
	}
	return p.ARN, p.ID
}

// FromConsole reports whether p acts through the web console. p may be nil.
func (p *Principal) FromConsole() bool { return p != nil && p.Session != nil && p.Session.Console }

// Summary returns p without its session's policies and tags, for the audit trail.
func (p Principal) Summary() Principal {
	if s := p.Session; s != nil {
		p.Session = &Session{Name: s.Name, Issued: s.Issued, Expires: s.Expires, MFA: s.MFA,
			SourceIdentity: s.SourceIdentity, Console: s.Console}
	}
	return p
}

// A ProfileAssociation gives an instance the credentials of the role in an IAM instance profile.
type ProfileAssociation struct {
	ID         string // "iip-assoc-…"
	ProfileARN string
	ProfileID  string // unique: a later profile of the same name has another
	Since      time.Time
}
