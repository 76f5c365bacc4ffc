package admin

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"eucad/store"
	"eucad/store/storetest"
)

// Keys are listed, to take one back, when the store can't be written.
func TestListKeysOnFullDisk(t *testing.T) {
	t.Parallel()
	db, err := storetest.Open(t, filepath.Join(t.TempDir(), "db"))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	err = db.Write(t.Context(), func(tx store.Tx) error {
		_, _, _, err := AddAccount(t.Context(), tx, "alice", []string{"z1"})
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	s := &Server{DB: db, Metrics: http.NotFoundHandler(), Backup: http.NotFoundHandler(),
		NoteKeyUse: func(context.Context) error { return errors.New("the disk is full") }}
	w := httptest.NewRecorder()
	s.Handler().ServeHTTP(w, httptest.NewRequest("GET", "/accounts/alice/keys", nil))
	if w.Code != 200 || !strings.Contains(w.Body.String(), "AKIA") {
		t.Errorf("the keys are %d %s", w.Code, w.Body)
	}
}
