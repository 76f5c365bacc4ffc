package object

import (
	"context"

	"eucad/store/sql/sqldb"
)

// An accountSetting names a setting that applies to all buckets of an account.
type accountSetting struct{ account, name string }

// AccountSetting returns a setting of an account from memory, or "" if it is not set.
func (s *Store) AccountSetting(account, name string) string {
	v, _ := s.settings.Load(accountSetting{account, name})
	value, _ := v.(string)
	return value
}

// SetAccountSetting stores a setting of an account. An empty value deletes it.
func (s *Store) SetAccountSetting(ctx context.Context, account, name, value string) error {
	key := accountSetting{account, name}
	return s.write(ctx, func(t *tx) error {
		if value == "" {
			t.removes()
			t.then = append(t.then, func() { s.settings.Delete(key) })
			return t.Exec(`DELETE FROM account_setting WHERE account = ? AND name = ?`, account, name)
		}
		t.then = append(t.then, func() { s.settings.Store(key, value) })
		return t.Exec(`INSERT INTO account_setting (account, name, value) VALUES (?, ?, ?)
			ON CONFLICT (account, name) DO UPDATE SET value = excluded.value`, account, name, value)
	})
}

func (s *Store) loadAccountSettings(c sqldb.Conn) error {
	rows, err := c.Query(`SELECT account, name, value FROM account_setting`)
	if err != nil {
		return err
	}
	defer rows.Close()
	for rows.Next() {
		var key accountSetting
		var value string
		if err := rows.Scan(&key.account, &key.name, &value); err != nil {
			return err
		}
		s.settings.Store(key, value)
	}
	return rows.Err()
}
