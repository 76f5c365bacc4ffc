package postgres

import "fmt"

// EraseFreeSpace rewrites tables, so that their files keep no deleted rows. VACUUM cannot run in a transaction, and so
// not behind the fence, but it changes no row.
func (t *Term) EraseFreeSpace(schema Schema, tables ...string) error {
	// While it waits for a lock, such as a backup's, all others wait behind it.
	c, err := connect(&Conn{life: t.life, config: t.db.sessionConfig(schema, map[string]string{"lock_timeout": "4s"})})
	if err != nil {
		return err
	}
	defer c.Close()
	for _, table := range tables {
		if err := c.Script(fmt.Sprintf(`VACUUM FULL %s.%s`, schema, table)); err != nil {
			return fmt.Errorf("rewrite the table %s: %w", table, err)
		}
	}
	return nil
}
