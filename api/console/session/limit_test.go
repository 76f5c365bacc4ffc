package session

import (
	"strconv"
	"testing"
	"time"

	"eucad/store/module/console"
)

func TestFullAccountEvictsFromWhoHasMost(t *testing.T) {
	var all []console.Session
	for i := range maxPerAccount {
		all = append(all, console.Session{ID: strconv.Itoa(i), UserID: strconv.Itoa(i), Created: time.Unix(int64(i), 0)})
	}
	check := func(newcomer, want string) {
		t.Helper()
		if got := evict(all, holder{userID: newcomer}); got == nil || got.ID != want {
			t.Errorf("a session of %s evicts %+v, want %s", newcomer, got, want)
		}
	}
	check("new", "0")
	check("7", "7")
	all[100].UserID, all[200].UserID, all[300].UserID = "greedy", "greedy", "greedy"
	check("new", "100")
	check("7", "100")
	check("greedy", "100")
	if got := evict(all[1:], holder{userID: "greedy"}); got != nil {
		t.Errorf("%+v is evicted below the limits", got)
	}
}
