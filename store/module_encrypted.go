package store

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"eucad/store/cloud"
)

// Encrypted describes the values that a Module keeps under KMS keys. Checks, backups, restores and the deletion of
// accounts then cover them, and the service gets the key alias/aws/NAME.
type Encrypted struct {
	Noun string // in messages: "parameter"

	// OnlyNew says that a restore keeps new resources, but no changes of others.
	OnlyNew bool

	// EachKeyUse calls fn with the KMS key ID of each value in the cloud.
	EachKeyUse func(ctx context.Context, r Reader, fn func(account, name, keyID string)) error

	// EachUndecryptable calls fn for each value that cannot be decrypted, and says whether its key is absent.
	EachUndecryptable func(ctx context.Context, rx Rx, fn func(name string, absent bool, why error)) error

	// ReadReplaced returns the resources in a replaced store file; with an error, those that it could read.
	ReadReplaced func(ReplacedStore) ([]*ReplacedResource, error)
}

// A ReplacedResource is a resource in a store that a restore has replaced.
type ReplacedResource struct {
	Account string
	Name    string // ACCOUNT/NAME

	// KeepIfNewer copies it into the restored store, unless that is up to date. It may return ErrUndecryptable.
	KeepIfNewer func(context.Context, Tx) (kept bool, err error)
}

// ErrUndecryptable says that a ReplacedResource was left out, because the restored store cannot decrypt it.
var ErrUndecryptable = errors.New("it cannot be decrypted")

// Merged lists resources by what Merge did with them.
type Merged struct {
	Noun       string
	Kept       []string
	Ownerless  []string // left out, because the store lacks their account
	Unreadable []string // left out, because the store cannot decrypt them
}

// Merge takes the resources that are newer in replaced store files: a password that has changed elsewhere does not
// change back with a restore. The files are sorted newest first, and the first intact one that has an account decides
// for it. Merge the KMS keys first. If account is not "", only its resources are taken.
func (e *Encrypted) Merge(ctx context.Context, tx Tx, files []ReplacedStore, account string) (Merged, error) {
	out := Merged{Noun: e.Noun}
	decided := map[string]bool{"": true} // the cloud's own, such as public parameters, are rolled back
	for _, file := range files {
		accounts, err1 := ReadReplacedRows(Accounts, file)
		all, err2 := e.ReadReplaced(file)
		slices.SortFunc(all, func(a, b *ReplacedResource) int { return strings.Compare(a.Name, b.Name) })
		for _, r := range all {
			if decided[r.Account] || account != "" && account != r.Account {
				continue
			}
			if err := out.merge(ctx, tx, r); err != nil {
				return out, err
			}
		}
		for id := range accounts {
			decided[id] = decided[id] || cmp.Or(err1, err2) == nil
		}
	}
	return out, nil
}

func (out *Merged) merge(ctx context.Context, tx Tx, r *ReplacedResource) error {
	account, ok, err := Accounts.Find(ctx, tx, r.Account)
	if !ok {
		out.Ownerless = append(out.Ownerless, r.Name)
	}
	if !ok || err != nil || account.State != cloud.AccountActive {
		return err
	}
	kept, err := r.KeepIfNewer(ctx, tx)
	if errors.Is(err, ErrUndecryptable) {
		out.Unreadable, err = append(out.Unreadable, r.Name), nil
	} else if kept {
		out.Kept = append(out.Kept, r.Name)
	}
	return err
}

// recover is Merge as a RestoreRule.
func (e *Encrypted) recover(ctx context.Context, r *Restoration) error {
	merged, err := e.Merge(ctx, r.Tx, r.Recent, "")
	nouns, how := e.Noun+"s", "created or changed"
	if e.OnlyNew {
		how = "created"
	}
	r.NoteList(strings.ToUpper(nouns[:1])+nouns[1:]+" that were "+how+" after the backup are kept", merged.Kept)
	r.NoteList("These "+nouns+" belong to accounts that the backup lacks, and come back when eucad orphan adopt "+
		"ACCOUNT-ID recreates the account", merged.Ownerless)
	r.NoteList("MISSING: the newer values of these "+nouns+" cannot be decrypted", merged.Unreadable)
	return err
}
