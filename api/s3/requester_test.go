package s3

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	"eucad/api/authz"
	"eucad/api/policy"
	"eucad/api/sigv4"
	"eucad/api/sigv4/sigv4test"
	"eucad/store/cloud"
)

const thirdAccount = "333333333333"

// A requester sends requests to a site as one account, or unsigned.
type requester struct {
	t       *testing.T
	site    *site
	account string

	host    string
	prepare func(*http.Request) *http.Request // optional: sets TLS, the address or the context
}

// newRequesters starts a site. Its key IDs are the account IDs, so that any account can sign.
func newRequesters(t *testing.T) (me, other, anonymous requester) {
	t.Helper()
	s := newSite(t)
	v := &sigv4.Verifier{Key: func(_ context.Context, id string) (sigv4.Credential, error) {
		return sigv4.Credential{Secret: "secret", AccountID: id}, nil
	}}
	s.Open, s.OpenForm, s.AccessLogs = v.Open, v.OpenForm, new(AccessLogs)
	anonymous = requester{t: t, site: s, host: s.Host}
	return anonymous.as(myAccount), anonymous.as(otherAccount), anonymous
}

func (r requester) as(account string) requester { r.account = account; return r }
func (r requester) at(host string) requester    { r.host = host; return r }

// send sends a request such as "PUT /bucket?acl" with headers such as "X-Amz-Acl: private".
func (r requester) send(request, body string, headers ...string) *httptest.ResponseRecorder {
	method, target, _ := strings.Cut(request, " ")
	req := httptest.NewRequest(method, "http://"+r.host+target, strings.NewReader(body))
	req.URL.RawQuery = strings.ReplaceAll(req.URL.Query().Encode(), "+", "%20") // as it is signed
	req.RequestURI = req.URL.RequestURI()
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		req.Header.Add(name, value)
	}
	if r.account != "" {
		sigv4test.Sign(req, "UNSIGNED-PAYLOAD", r.account, "secret")
	}
	if r.prepare != nil {
		req = r.prepare(req)
	}
	out := httptest.NewRecorder()
	r.site.ServeHTTP(out, req)
	return out
}

var errorCodePattern = regexp.MustCompile(`<Code>(\w+)</Code>|<li>Code: (\w+)</li>`)

// expect sends a request and checks the outcome, such as "200" or "403 AccessDenied". It returns the body.
func (r requester) expect(want, request, body string, headers ...string) string {
	r.t.Helper()
	out := r.send(request, body, headers...)
	got := fmt.Sprint(out.Code)
	if m := errorCodePattern.FindStringSubmatch(out.Body.String()); m != nil {
		got += " " + m[1] + m[2]
	}
	if got != want {
		r.t.Errorf("%s %q by %q with %.300s\n= %s, want %s\n%s", request, headers, r.account, body, got, want, out.Body)
	}
	return out.Body.String()
}

// expectText checks that a request succeeds and that its answer contains want.
func (r requester) expectText(want, request string, headers ...string) {
	r.t.Helper()
	if got := r.expect("200", request, "", headers...); !strings.Contains(got, want) {
		r.t.Errorf("%s = %s, want it to contain %s", request, got, want)
	}
}

func throughEndpoint(r *http.Request, document string) *http.Request {
	return r.WithContext(authz.WithEndpoint(r.Context(),
		&authz.Endpoint{Source: authz.Source{Name: "vpce-1", Policy: loadPolicy(document)}}))
}

// asUser runs f while the keys of all accounts stand for a user named ann, who has these statements.
func (r requester) asUser(f func(), statements ...string) {
	r.site.Identify = func(_ context.Context, who sigv4.Identity) (*authz.Identity, error) {
		arn := "arn:aws:iam::" + who.AccountID + ":user/ann"
		return &authz.Identity{Account: who.AccountID, Names: policy.Identity{ARN: arn, ID: "AIDAANN"},
			Principal: &cloud.Principal{Type: cloud.IAMUser, Account: who.AccountID, ID: "AIDAANN", ARN: arn},
			Policies:  []authz.Source{{Policy: loadPolicy(policyText(statements...))}}}, nil
	}
	defer func() { r.site.Identify = identifyRoot }()
	f()
}

const forbidden = "403 AccessDenied"
