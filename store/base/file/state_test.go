package file

import (
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// It is not parallel, because a process that another test forks would inherit the lock.
func TestLockDir(t *testing.T) { synctest.Test(t, testLockDir) }

func testLockDir(t *testing.T) {
	dir := t.TempDir() + "/state"
	lock, err := LockStateDir(t.Context(), dir)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := LockStateDir(t.Context(), dir); err == nil ||
		!strings.Contains(err.Error(), "another eucad is running in "+dir) {
		t.Errorf("a second lock: %v", err)
	}
	lock.Close()
	again, err := LockStateDir(t.Context(), dir)
	if err != nil {
		t.Fatalf("after the first: %v", err)
	}
	// Who was killed holds its lock for some milliseconds more.
	time.AfterFunc(50*time.Millisecond, func() { again.Close() })
	third, err := LockStateDir(t.Context(), dir)
	if err != nil {
		t.Fatalf("while the second ends: %v", err)
	}
	third.Close()
	if os.Geteuid() == 0 {
		t.Skip("the superuser may write anywhere")
	}
	if _, err := LockStateDir(t.Context(), "/eucad"); err == nil || !strings.Contains(err.Error(), "--dir") {
		t.Errorf("where we may not write: %v", err)
	}
}
