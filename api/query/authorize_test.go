package query

import (
	"net/http/httptest"
	"testing"

	"eucad/api/sigv4"
	"eucad/store/cloud"
)

func TestHandlerWithoutAuthorizationRefusesUsers(t *testing.T) {
	t.Parallel()
	user := sigv4.Identity{AccountID: "111111111111", Principal: &cloud.Principal{Type: cloud.IAMUser}}
	if _, err := new(Handler).identify(httptest.NewRequest("POST", "/", nil), new(Request), user); err == nil {
		t.Error("a user's request was accepted")
	}
}
