package lambda

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"time"

	"eucad/store"
	"eucad/store/cloud"
)

// Folder is the object.Folder with the code of all accounts. A file is written once, after its row, and deleted before
// that row.
const Folder = "lambda"

const (
	// Unused code stays for restores to a point in time between two backups.
	keepUnused = 3 * 24 * time.Hour

	// keepBriefly outlasts an upload, and a call that has begun. It also applies to an account that replaces so much code
	// that its quota on unused code would soon stop it.
	keepBriefly = time.Hour
)

// Code describes a ZIP file.
type Code struct {
	File           string // in Folder
	SHA256         string // in base 64
	Size, Unzipped int64
	ARM64          bool `json:",omitempty"` // it has programs or libraries for that processor
}

// OwnerOf returns the account of a file in Folder.
func OwnerOf(name string) string {
	account, _, _ := strings.Cut(name, "/")
	return account
}

// A file counts the versions and layers that use it.
type file struct {
	ID, AccountID string
	Size          int64
	Users         int
	Expires       time.Time `json:",omitzero"` // zero while it has users
}

// File implements store.FileOwner.
func (f *file) File() (folder, name string) { return Folder, f.ID }

// KindCode is the table of the files in Folder.
const KindCode store.Kind = "lambda_code"

var files = store.NewTable(
	store.Noun{Kind: KindCode, NotForHosts: notForHosts, Unlisted: true, Uses: []store.Use{
		{Kind: "CASE row.expires WHEN 0 THEN '" + QuotaCode + "' ELSE '" + quotaUnusedCode + "' END", N: "row.size"}}},
	func(f *file) (id, account string) { return f.ID, f.AccountID },
	store.Column[file]{Name: "size", Value: func(f *file) any { return f.Size }},
	store.Column[file]{Name: "expires", Value: func(f *file) any { return max(0, f.Expires.UnixMilli()) }},
)

// NewFile returns the name under which to store code. The file expires unless a version or a layer soon uses it.
func NewFile(ctx context.Context, tx store.Tx, account string, size int64) (string, error) {
	if err := tx.Allow(ctx, account, quotaUnusedCode, size); err != nil {
		return "", err
	}
	f := file{ID: account + "/" + rand.Text(), AccountID: account, Size: size, Expires: tx.Now().Add(keepBriefly)}
	return f.ID, files.Add(ctx, tx, f)
}

// replaceCode moves one user from the old files to the next ones.
func replaceCode(ctx context.Context, tx store.Tx, old, next []Code) error {
	for _, c := range old {
		if !slices.Contains(next, c) {
			if err := release(ctx, tx, c.File); err != nil {
				return err
			}
		}
	}
	for _, c := range next {
		if !slices.Contains(old, c) {
			if err := retain(ctx, tx, c.File); err != nil {
				return err
			}
		}
	}
	return nil
}

func retain(ctx context.Context, tx store.Tx, name string) error {
	f, ok, err := files.Find(ctx, tx, name)
	switch {
	case err != nil:
	case !ok || f.expired(tx.Now()):
		err = fmt.Errorf("the code %s has expired", name)
	case f.Users == 0:
		err = tx.Allow(ctx, f.AccountID, QuotaCode, f.Size)
	}
	if err != nil {
		return err
	}
	f.Users, f.Expires = f.Users+1, time.Time{}
	return files.Put(ctx, tx, f)
}

func release(ctx context.Context, tx store.Tx, name string) error {
	f, ok, err := files.Find(ctx, tx, name)
	if !ok {
		return err
	}
	if f.Users--; f.Users > 0 {
		return files.Put(ctx, tx, f)
	}
	return f.retire(ctx, tx)
}

// retire stores a file that has no users.
func (f file) retire(ctx context.Context, tx store.Tx) error {
	limit, used, err := Quota(ctx, tx.Rx, f.AccountID, quotaUnusedCode)
	if err != nil {
		return err
	}
	keep := keepUnused
	if used > limit/2 {
		keep = keepBriefly
	}
	f.Expires = tx.Now().Add(keep)
	return files.Put(ctx, tx, f)
}

func (f *file) expired(now time.Time) bool { return f.Users == 0 && !f.Expires.After(now) }

// ExpiringFiles is the Due of the controller that deletes unused code.
func ExpiringFiles(ctx context.Context, rx store.Rx) ([]store.Due, error) {
	return rx.DueIn(ctx, KindCode, "id", "expires")
}

// HasExpired reports whether a file is to be deleted. Nothing can begin to use it then.
func HasExpired(ctx context.Context, rx store.Rx, name string) (bool, error) {
	f, ok, err := files.Find(ctx, rx, name)
	return ok && f.expired(rx.Now()), err
}

// ForgetFile deletes the row of a file that is gone.
func ForgetFile(ctx context.Context, tx store.Tx, name string) error {
	return files.Delete(ctx, tx, file{ID: name, AccountID: OwnerOf(name)})
}

// KnownFiles returns the names of all files that have a row.
func KnownFiles(ctx context.Context, rx store.Rx) ([]string, error) {
	return rx.Column(ctx, "SELECT id FROM "+string(KindCode))
}

// AdoptFile lets a file expire whose row a restore has removed. It reports true if the file's account is gone instead.
func AdoptFile(ctx context.Context, tx store.Tx, name string, size int64) (ownerless bool, _ error) {
	a, exists, err := store.Accounts.Find(ctx, tx, OwnerOf(name))
	if !exists || a.State != cloud.AccountActive {
		return !exists && err == nil, err
	}
	if _, known, err := files.Find(ctx, tx, name); known || err != nil {
		return false, err
	}
	return false, file{ID: name, AccountID: a.ID, Size: size}.retire(ctx, tx)
}

func neededFiles(ctx context.Context, rx store.Rx) ([]string, error) {
	return rx.Column(ctx, "SELECT id FROM "+string(KindCode)+" WHERE expires = 0 ORDER BY id")
}

// countUsers returns how many of the versions and layers use each file.
func countUsers(versions []Version, layers []Layer) map[string]int {
	users := map[string]int{}
	for _, v := range versions {
		for _, c := range v.Archives() {
			users[c.File]++
		}
	}
	for _, l := range layers {
		users[l.Code.File]++
	}
	return users
}
