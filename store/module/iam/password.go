package iam

import (
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha256"
	"time"

	"eucad/store"
)

// A LoginProfile is the password of an IAM user.
type LoginProfile struct {
	UserID        string
	AccountID     string
	Created       time.Time
	Changed       time.Time
	ResetRequired bool `json:",omitempty"`

	// All passwords of a profile share the salt, so that one derivation checks a new one against all of them.
	Salt   []byte
	Rounds int
	Hashes [][]byte // of the current password, then of earlier ones, newest first
}

// LoginProfiles holds the profiles by the unique IDs of their users.
var LoginProfiles = store.NewTable(
	store.Noun{Kind: "iam_login_profile", NotForHosts: "only the front end checks passwords"},
	func(p *LoginProfile) (id, account string) { return p.UserID, p.AccountID },
)

// Hash derives a password's hash. It is slow on purpose: call it outside transactions.
func (p *LoginProfile) Hash(password string) ([]byte, error) {
	return pbkdf2.Key(sha256.New, password, p.Salt, p.Rounds, sha256.Size)
}

// Recent reports whether hash is that of one of the last n passwords, including the current one.
func (p *LoginProfile) Recent(hash []byte, n int) bool {
	for _, h := range p.Hashes[:min(n, len(p.Hashes))] {
		if hmac.Equal(h, hash) {
			return true
		}
	}
	return false
}

// A PasswordPolicy holds an account's rules for its users' passwords.
type PasswordPolicy struct {
	MinLength        int
	RequireSymbols   bool `json:",omitempty"`
	RequireNumbers   bool `json:",omitempty"`
	RequireUppercase bool `json:",omitempty"`
	RequireLowercase bool `json:",omitempty"`
	UsersMayChange   bool `json:",omitempty"`
	MaxAgeDays       int  `json:",omitempty"`
	ReusePrevention  int  `json:",omitempty"`
	HardExpiry       bool `json:",omitempty"`
}

// Settings are what IAM keeps once for each account.
type Settings struct {
	AccountID       string
	PasswordPolicy  *PasswordPolicy `json:",omitempty"`
	ReportRequested time.Time       `json:",omitzero"` // the last GenerateCredentialReport
}

// AccountSettings has at most one row for each account, whose id is the account's.
var AccountSettings = store.NewTable(
	store.Noun{Kind: "iam_account", NotForHosts: "only the front end checks passwords"},
	func(s *Settings) (id, account string) { return s.AccountID, s.AccountID },
)
