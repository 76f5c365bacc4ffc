package runner

import (
	"context"
	"path/filepath"
	"testing"
	"time"

	"eucad/api/service"
)

func TestServiceLoopSurvivesPanic(t *testing.T) {
	t.Parallel()
	db, err := stores.Open(t, filepath.Join(t.TempDir(), "store"))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	for _, kind := range []string{"Do", "Until"} {
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
		defer cancel()
		passes := 0
		do := func(context.Context) error {
			if passes++; passes == 1 {
				panic("a bad rule")
			}
			cancel()
			return nil
		}
		l := service.Loop{Name: "test", Do: do}
		if kind == "Until" {
			l = service.Loop{Name: "test", Until: func(ctx context.Context) (time.Time, error) { return time.Time{}, do(ctx) }}
		}
		if err := runLoop(ctx, db, l); err != nil || passes != 2 {
			t.Errorf("the loop with %s ended with %v after %d passes, want 2", kind, err, passes)
		}
	}
}
