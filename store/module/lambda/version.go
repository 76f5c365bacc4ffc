package lambda

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"strconv"
	"time"

	"eucad/store"
	"eucad/store/cloud"
)

// Latest is the version of a function that updates change.
const Latest = "$LATEST"

// A Version is Latest, or an immutable copy of it.
type Version struct {
	ARN, AccountID string // the ARN ends in the Qualifier
	Name           string // of the function
	Number         int64  // 0 for Latest

	// Revision changes with the content of Config, and with nothing else. A published version has that of its source.
	Revision string

	RevisionID string // for clients' conditional updates; tags and permissions also change it
	Modified   time.Time

	Config
}

// A Config is all that decides how a version runs.
type Config struct {
	Code   Code
	Layers []LayerUse `json:",omitempty"`

	Runtime, Handler, Architecture string
	MemoryMiB, StorageMiB          int64
	TimeoutSeconds                 int64
	Environment                    []byte `json:",omitempty"` // sealed; see Variables

	Role   string
	Origin *cloud.Origin `json:",omitempty"` // the credentials that last passed the role or changed the code

	VPC         *VPC `json:",omitempty"`
	LogGroup    string
	JSONLogs    *LogLevels `json:",omitempty"` // nil for logs in text
	DeadLetter  string     `json:",omitempty"` // the ARN of a queue or a topic
	Description string     `json:",omitempty"`
	Tracing     string     // has no effect
}

// LogLevels are the lowest ones that reach a log.
type LogLevels struct{ Application, System string }

// A LayerUse is a layer of a function. Its code belongs to the function's account, and outlives the layer.
type LayerUse struct {
	ARN  string
	Code Code
}

// A VPC is the network that a function is connected to.
type VPC struct {
	ID              string
	Subnets, Groups []string
}

// Versions is the table of versions, by their qualified ARNs. Write it with Save and Delete.
var Versions = store.WithFixedColumns(store.NewTable(
	store.Noun{Kind: "lambda_version", NotForHosts: notForHosts, NotLimited: byRecords},
	func(v *Version) (id, account string) { return v.ARN, v.AccountID },
	store.Column[Version]{Name: "sort_key", Value: func(v *Version) any {
		return fmt.Sprintf("%s:%010d", v.Name, v.Number)
	}},
), "account_id", "sort_key")

// SelectVersions selects those of a function, or of all for "". Latest comes first.
func SelectVersions(account, function string) *store.Selection[Version] {
	s := store.Select(Versions, account, "sort_key")
	if function != "" {
		s.KeyPrefix(function + ":")
	}
	return s
}

// FunctionARN returns the unqualified ARN.
func (v *Version) FunctionARN() string { return unqualified(v.ARN) }

// Qualifier returns Latest or the number.
func (v *Version) Qualifier() string {
	if v.Number == 0 {
		return Latest
	}
	return strconv.FormatInt(v.Number, 10)
}

// Archives returns the layers and then the code, which is the order in which to unpack them.
func (c *Config) Archives() (all []Code) {
	for _, l := range c.Layers {
		all = append(all, l.Code)
	}
	return append(all, c.Code)
}

// An Unsealer is a store.DB or a transaction.
type Unsealer interface {
	Unseal(sealed []byte, label string) ([]byte, error)
}

// Variables returns the environment variables, or nil if none were given.
func (v *Version) Variables(u Unsealer) (variables map[string]string, _ error) {
	if v.Environment == nil {
		return nil, nil
	}
	text, err := u.Unseal(v.Environment, v.FunctionARN())
	if err == nil {
		err = json.Unmarshal(text, &variables)
	}
	return variables, err
}

// SetVariables replaces the environment variables. The same ones keep their ciphertext, and so the Revision.
func (v *Version) SetVariables(rx store.Rx, variables map[string]string) {
	text, _ := json.Marshal(variables) // strings cannot fail
	if old, err := rx.Unseal(v.Environment, v.FunctionARN()); err != nil || !bytes.Equal(old, text) {
		v.Environment = rx.Seal(text, v.FunctionARN())
	}
}

// Save adds or replaces v, and keeps its code.
func (v *Version) Save(ctx context.Context, tx store.Tx) error {
	old, exists, err := Versions.Find(ctx, tx, v.ARN)
	if err != nil {
		return err
	}
	var released []Code
	if exists {
		released = old.Archives()
	}
	if v.Number == 0 && !v.runsLike(old.Config) {
		v.Revision = rand.Text()
	}
	if err := replaceCode(ctx, tx, released, v.Archives()); err != nil {
		return err
	}
	return Versions.Put(ctx, tx, *v)
}

// runsLike reports whether the two differ at most in the file that holds the code.
func (c *Config) runsLike(other Config) bool {
	other.Code.File = c.Code.File
	a, _ := json.Marshal(c) // both have been stored, or will be
	b, _ := json.Marshal(other)
	return bytes.Equal(a, b)
}

// Published returns the newest published version, if Latest has not changed since. v is Latest.
func (v *Version) Published(ctx context.Context, r store.Reader) (*Version, error) {
	s := SelectVersions(v.AccountID, v.Name)
	s.Descending()
	newest, err := s.First(ctx, r)
	if newest == nil || newest.Number == 0 || newest.Revision != v.Revision {
		return nil, err
	}
	return newest, nil
}

// Next returns a copy of Latest under a new number, for the caller to Save.
func (v Version) Next(ctx context.Context, tx store.Tx) (_ *Version, err error) {
	v.Number, err = nextNumber(ctx, tx, v.AccountID, v.FunctionARN())
	v.ARN = v.FunctionARN() + ":" + v.Qualifier()
	return &v, err
}

// Delete deletes v with its settings.
func (v *Version) Delete(ctx context.Context, tx store.Tx) error {
	return cmp.Or(replaceCode(ctx, tx, v.Archives(), nil), deleteSettings(ctx, tx, v.AccountID, v.ARN),
		Versions.Delete(ctx, tx, *v))
}
