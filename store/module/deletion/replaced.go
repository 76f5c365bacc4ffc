package deletion

import (
	"context"
	"encoding/json"
	"os"
	"time"

	"eucad/store"
	"eucad/store/sql/sqlite"
)

// IsRehearsal reports whether a store file, which a restore is about to replace, belongs to a rehearsal. One that is
// missing or unreadable does not.
func IsRehearsal(file string) bool { return stateIn(file).Rehearsal }

// HoldIn returns the operator's reason to hold automation in such a file, or "".
func HoldIn(file string) string { return stateIn(file).Hold }

// KeepHold gives a restored store that hold.
func KeepHold(ctx context.Context, tx store.Tx, reason string) error {
	s, err := Load(ctx, tx.Rx)
	if err != nil {
		return err
	}
	s.Hold = reason
	return s.save(ctx, tx)
}

func stateIn(file string) (s State) {
	if _, err := os.Stat(file); err != nil { // opening would create it
		return s
	}
	c, err := sqlite.Open(file, time.Second)
	if err != nil {
		return s
	}
	defer c.Close()
	var text string
	err = c.Row(`SELECT value FROM setting WHERE key = ?`, setting).Scan(&text)
	if err != nil || json.Unmarshal([]byte(text), &s) != nil {
		return State{}
	}
	return s
}
