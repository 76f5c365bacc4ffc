package store

import (
	"context"
	"crypto/rand"
	"fmt"
	"math/big"
	"strings"
	"unicode"

	"eucad/store/cloud"
	"eucad/store/cloud/usage"
)

// Accounts are those that own resources.
var Accounts = BuildTable(
	Noun{Kind: KindAccount, NotForHosts: "hosts know what runs, not whose it is"},
	func(a *cloud.Account) (id, account string) { return a.ID, a.ID },
	Column[cloud.Account]{"name", func(a *cloud.Account) any { return a.Name }},
	Column[cloud.Account]{"state", func(a *cloud.Account) any { return string(a.State) }},
).stated((*cloud.Account).Standing).Table()

var accountByName = Accounts.Where("name = ?")

// AccountAsTyped finds an account by a name in any case, or by an ID in groups, as in 1234-5678-9012.
func (rx Rx) AccountAsTyped(ctx context.Context, text string) (cloud.Account, bool, error) {
	if a, ok, err := rx.AccountByName(ctx, strings.ToLower(strings.TrimSpace(text))); ok || err != nil {
		return a, ok, err
	}
	groups := strings.FieldsFunc(text, func(r rune) bool { return unicode.IsSpace(r) || unicode.Is(unicode.Dash, r) })
	return Accounts.Find(ctx, rx, strings.Join(groups, ""))
}

// AccountByName returns the account of that name, and whether there is one.
func (rx Rx) AccountByName(ctx context.Context, name string) (cloud.Account, bool, error) {
	return Accounts.First(ctx, rx, accountByName, name)
}

// CheckAccountActive is cloud.Account.CheckActive for an ID. Background work asks before it starts anything.
func (rx Rx) CheckAccountActive(ctx context.Context, id string) error {
	a, ok, err := Accounts.Find(ctx, rx, id)
	if err != nil {
		return err
	}
	if !ok {
		a = cloud.Account{ID: id, State: cloud.AccountDeleted}
	}
	return a.CheckActive()
}

var accountsMoving = Accounts.Where("state <> ''")

// AccountsMoving returns the accounts that are being deleted.
func (rx Rx) AccountsMoving(ctx context.Context) ([]cloud.Account, error) {
	return Accounts.Query(ctx, rx, accountsMoving)
}

// AddAccount makes an account with a fresh id. The name must be free.
func (tx Tx) AddAccount(ctx context.Context, name string) (cloud.Account, error) {
	_, taken, err := tx.AccountByName(ctx, name)
	if err != nil {
		return cloud.Account{}, err
	}
	if taken {
		return cloud.Account{}, cloud.Faultf("EntityAlreadyExists", "Account with name %s already exists.", name)
	}
	n, err := rand.Int(rand.Reader, big.NewInt(9e11))
	if err != nil {
		return cloud.Account{}, err
	}
	a := cloud.Account{ID: fmt.Sprintf("%012d", n.Int64()+1e11), Name: name, Created: tx.now}
	return a, Accounts.Put(ctx, tx, a)
}

// DeleteAccount forgets the account with every row that still belongs to it,
// but the audit trail and its usage, which are the cloud's. Its instances must be terminated before.
func (tx Tx) DeleteAccount(ctx context.Context, a cloud.Account) error {
	if err := tx.deleteForeignTags(ctx, a.ID); err != nil {
		return err
	}
	// deleteAll reads no rows and so runs no hooks. Only that of snapshots frees something outside the store.
	if err := tx.c.exec(ctx, `INSERT INTO snapshot_gone (id) SELECT id FROM snapshot WHERE account_id = ?
		ON CONFLICT DO NOTHING`, a.ID); err != nil {
		return err
	}
	for _, n := range tablesOf(tx.c.modules) {
		if err := n.deleteAll(ctx, tx, a.ID); err != nil {
			return err
		}
	}
	for _, t := range []string{"tag", "client_token", "console", "account_use", "released_address"} { // they are no nouns
		if err := tx.c.exec(ctx, "DELETE FROM "+t+" WHERE account_id = ?", a.ID); err != nil {
			return err
		}
	}
	tx.Meter(usage.Event{Op: usage.Deleted, Account: a.ID})
	tx.c.pools = pools{} // its addresses went without a word to them
	return nil
}
