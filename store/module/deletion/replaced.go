package deletion

import (
	"os"
	"time"

	"eucad/store/sql/sqlite"
)

// IsRehearsal reports whether a store file, which a restore is about to replace, belongs to a rehearsal. One that is
// missing or unreadable does not.
func IsRehearsal(file string) (rehearsal bool) {
	if _, err := os.Stat(file); err != nil { // opening would create it
		return false
	}
	c, err := sqlite.Open(file, time.Second)
	if err != nil {
		return false
	}
	defer c.Close()
	err = c.Row(`SELECT COUNT(*) > 0 FROM setting WHERE key = ? AND value ->> 'rehearsal'`, setting).Scan(&rehearsal)
	return err == nil && rehearsal
}
