package integration

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"eucad/api/service"
	"eucad/api/service/servicetest"
	"eucad/net/guard"
)

func TestHealthChecksAreNotSlowedDown(t *testing.T) {
	t.Parallel()
	var verdict guard.Verdict
	r := httptest.NewRequestWithContext(verdict.Record(t.Context()), http.MethodGet, service.HealthPath, nil)
	w := httptest.NewRecorder()
	servicetest.New(t).API().ServeHTTP(w, r)
	if w.Code != http.StatusOK || verdict.String() != "welcome" {
		t.Errorf("status %d with the verdict %q, want 200 and welcome", w.Code, verdict.String())
	}
}
