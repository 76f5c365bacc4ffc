package runner

import (
	"context"
	"path/filepath"
	"testing"
	"time"

	"eucad/api/service"
	"eucad/store/schema"
)

func TestServiceLoopSurvivesPanic(t *testing.T) {
	t.Parallel()
	db, err := schema.Open(filepath.Join(t.TempDir(), "store"))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	passes := 0
	err = runLoop(ctx, db, service.Loop{Name: "test", Until: func(context.Context) (time.Time, error) {
		if passes++; passes == 1 {
			panic("a bad rule")
		}
		cancel()
		return time.Time{}, nil
	}})
	if err != nil || passes != 2 {
		t.Errorf("the loop ended with %v after %d passes, want 2", err, passes)
	}
}
