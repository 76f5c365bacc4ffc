package application

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"eucad/api/sns/email/emailtest"
	"eucad/roles/config"
	"eucad/roles/sim"
	"eucad/scripts/tier"
)

func TestRealMailServer(t *testing.T) {
	tier.Require(t, tier.Clients)
	t.Parallel()
	address, await := emailtest.StartExim(t)
	s := newMessagingSite(t, func(o *sim.Options) {
		o.Config.Notifications = config.Notifications{SMTP: "smtp://" + address, SMTPFrom: "cloud@example.org",
			Operators: "ops@example.org,ops@elsewhere.example"}
	})
	s.topic("a", "DisplayName", "Shöp").subscribe("email", "ann@example.org").OK()
	await("To: ann@example.org")

	w := httptest.NewRecorder()
	s.FrontEnd().Admin().ServeHTTP(w, httptest.NewRequest(http.MethodPost, "/notifications/test", nil))
	if got := w.Body.String(); !strings.Contains(got, "sent a test to ops@example.org") ||
		!strings.Contains(got, "cannot notify ops@elsewhere.example") {
		t.Errorf("the test of --notify has the result %s", got)
	}
	if mail := await("To: ops@example.org"); !strings.Contains(mail, "this is a test") {
		t.Errorf("the operator got %s", mail)
	}
}
