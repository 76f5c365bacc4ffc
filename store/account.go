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
	Column[cloud.Account]{"suspended", func(a *cloud.Account) any { return a.Suspended }},
).Stated((*cloud.Account).Standing).Table()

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

var accountsMoving = Accounts.Where("id IN (SELECT id FROM account WHERE state <> '')")

// AccountsMoving returns the accounts that are being deleted.
func (rx Rx) AccountsMoving(ctx context.Context) ([]cloud.Account, error) {
	return Accounts.Query(ctx, rx, accountsMoving)
}

var accountsSuspended = Accounts.Where("suspended = 1")

// SuspendedAccounts returns the accounts whose calls are refused, which include the closed and the held ones.
func (rx Rx) SuspendedAccounts(ctx context.Context) ([]cloud.Account, error) {
	return Accounts.Query(ctx, rx, accountsSuspended)
}

// AccountPage returns some tenants in the order of their IDs, and the number of all.
func (rx Rx) AccountPage(ctx context.Context, skip, limit int) (page []cloud.Account, total int, err error) {
	if err := rx.c.queryRow(ctx, `SELECT COUNT(*) FROM account WHERE NOT `+isCompanion).Scan(&total); err != nil {
		return nil, 0, err
	}
	page, err = Accounts.Query(ctx, rx, `SELECT body FROM account WHERE NOT `+isCompanion+` ORDER BY id LIMIT ? OFFSET ?`,
		limit, skip)
	return page, total, err
}

// AccountNames returns the names of all tenants, sorted.
func (rx Rx) AccountNames(ctx context.Context) ([]string, error) {
	return rx.texts(ctx, `SELECT name FROM account WHERE NOT `+isCompanion+` ORDER BY name`)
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
	a := cloud.Account{ID: fmt.Sprintf("%012d", n.Int64()+1e11), Name: name, Created: tx.now, BlockPublicImages: true}
	return a, Accounts.Put(ctx, tx, a)
}

// DeleteAccount forgets the account with every row that still belongs to it,
// but the audit trail and its usage, which are the cloud's. Its instances must be terminated before.
func (tx Tx) DeleteAccount(ctx context.Context, a cloud.Account) error {
	if err := tx.beforeAccountDeletion(ctx, a.ID); err != nil {
		return err
	}
	for _, n := range tablesOf(tx.c.modules) {
		if err := n.deleteAll(ctx, tx, a.ID); err != nil {
			return err
		}
	}
	for _, t := range plainAccountTables(tx.c.modules) {
		if err := tx.c.exec(ctx, "DELETE FROM "+t+" WHERE account_id = ?", a.ID); err != nil {
			return err
		}
	}
	tx.Meter(usage.Event{Op: usage.Deleted, Account: a.ID})
	return tx.c.exec(ctx, `DELETE FROM setting WHERE key IN (?, ?)`, markSetting+a.ID, loggedSetting+a.ID)
}

// beforeAccountDeletion calls each module's hook.
func (tx Tx) beforeAccountDeletion(ctx context.Context, account string) error {
	for _, m := range tx.c.modules {
		if m.DeleteAccount != nil {
			if err := m.DeleteAccount(ctx, tx, account); err != nil {
				return err
			}
		}
	}
	return nil
}

// plainAccountTables returns the tables that have rows of accounts, but no Noun.
func plainAccountTables(modules []Module) []string {
	plain := []string{"tag", "client_token", "account_use"}
	for _, m := range modules {
		plain = append(plain, m.AccountTables...)
	}
	return plain
}

// A Left is what must end before an account can go, such as an instance that is not
// terminated, or a volume that no instance takes along.
type Left struct {
	ID     string
	State  string
	Volume bool
	Ending bool
}

// CloseAccount begins the deletion of an account: its access keys are no good
// any more, and what it owns is to end. An account that is closed stays so.
func (tx Tx) CloseAccount(ctx context.Context, a *cloud.Account) error {
	if a.State != cloud.AccountActive {
		return nil
	}
	if err := a.CheckNotHeld(); err != nil { // no host would hear of its instances' end
		return err
	}
	keys, err := AccessKeys.List(ctx, tx, a.ID)
	if err != nil {
		return err
	}
	for _, k := range keys {
		k.Inactive = true
		if err := AccessKeys.Put(ctx, tx, k); err != nil {
			return err
		}
	}
	for _, m := range tx.c.modules {
		if m.CloseAccount != nil {
			if err := m.CloseAccount(ctx, tx, a.ID); err != nil {
				return err
			}
		}
	}
	if err := tx.closeCompanion(ctx, a); err != nil {
		return err
	}
	a.Move(cloud.AccountDeleting, tx.now)
	return Accounts.Put(ctx, tx, *a)
}
