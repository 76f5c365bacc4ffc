package store

import (
	"os"
	"strings"
	"testing"
)

// A store that this eucad has not brought up to date yet is not called damaged.
func TestCheckOlderStore(t *testing.T) {
	t.Parallel()
	name := storeBefore(t, "0012_limits.sql", "")
	if err := os.WriteFile(name+KeySuffix, make([]byte, keySize), 0o600); err != nil {
		t.Fatal(err)
	}
	problems, err := Check(t.Context(), name)
	if err != nil || len(problems) != 1 || problems[0].Fatal || !strings.Contains(problems[0].Text, "another version") {
		t.Errorf("wrong with an older store: %+v, %v", problems, err)
	}
}
