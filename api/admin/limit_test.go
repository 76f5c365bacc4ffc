package admin

import (
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"eucad/store"
	"eucad/store/base/trouble"
	"eucad/store/cloud"
	"eucad/store/cloud/audit"
	"eucad/store/storetest"
)

func TestLimitOfRecords(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	db, err := storetest.Open(t, filepath.Join(t.TempDir(), "db"))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	err = db.Write(ctx, func(tx store.Tx) error {
		a, err := tx.AddAccount(ctx, "alice")
		return errors.Join(err, tx.PutTag(ctx, a.ID, cloud.Tag{ResourceID: "i-1", Value: strings.Repeat("x", 5<<19)}))
	})
	if err != nil {
		t.Fatal(err)
	}
	s := &Server{DB: db, Trail: audit.Open(t.TempDir(), "", &trouble.List{}), Metrics: http.NotFoundHandler(),
		Backup: http.NotFoundHandler()}
	w := httptest.NewRecorder()
	s.Handler().ServeHTTP(w, httptest.NewRequest("POST", "/accounts/alice/limits?set=store-mib=2", nil))
	var limits []Limit
	if err := json.Unmarshal(w.Body.Bytes(), &limits); err != nil {
		t.Fatalf("the limits are %d %s: %v", w.Code, w.Body, err)
	}
	if !slices.ContainsFunc(limits, func(l Limit) bool {
		return l.Kind == cloud.QuotaStoreMiB && *l.Limit == 2 && *l.Used == 3
	}) {
		t.Errorf("the limits are %s, want store-mib with 3 of 2 used", w.Body)
	}
}
