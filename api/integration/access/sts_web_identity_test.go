package access

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha1"
	"encoding/json"
	"fmt"
	"html"
	"io"
	"log"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"eucad/api/service/servicetest"
	"eucad/store"
	"eucad/store/module/iam"
)

type claims = map[string]any

// An issuer is an OpenID Connect provider on loopback. Some of its paths are issuers that misbehave.
type issuer struct {
	*httptest.Server
	site    *servicetest.Site
	key     atomic.Pointer[jose.JSONWebKey]
	fetches atomic.Int32 // of its keys
}

func newIssuer(t *testing.T, s *servicetest.Site) *issuer {
	i := &issuer{site: s}
	i.rotate("first")
	i.Server = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		path, _ := strings.CutSuffix(r.URL.Path, "/.well-known/openid-configuration")
		switch path {
		case "/keys":
			i.fetches.Add(1)
			json.NewEncoder(w).Encode(claims{"keys": []any{claims{"kty": "unknown"}, i.key.Load().Public()}})
		case "/redirect":
			http.Redirect(w, r, "/moved", http.StatusFound)
		case "/moved":
			json.NewEncoder(w).Encode(claims{"issuer": i.URL + "/redirect", "jwks_uri": i.URL + "/keys"})
		case "/large":
			json.NewEncoder(w).Encode(claims{"issuer": i.URL + path, "jwks_uri": i.URL + "/keys",
				"padding": strings.Repeat("x", 1<<20)})
		case "/mismatch":
			json.NewEncoder(w).Encode(claims{"issuer": i.URL, "jwks_uri": i.URL + "/keys"})
		case "/private":
			http.Error(w, "private text", http.StatusForbidden)
		default:
			json.NewEncoder(w).Encode(claims{"issuer": i.URL + path, "jwks_uri": i.URL + "/keys"})
		}
	}))
	i.Config.ErrorLog = log.New(io.Discard, "", 0)
	i.StartTLS()
	t.Cleanup(i.Close)
	return i
}

func (i *issuer) rotate(id string) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	i.site.Must(err)
	i.key.Store(&jose.JSONWebKey{Key: key, KeyID: id})
}

func (i *issuer) thumbprint() string { return fmt.Sprintf("%X", sha1.Sum(i.Certificate().Raw)) }

func (i *issuer) register(account, path, thumbprint string) iam.OIDCProvider {
	p := iam.OIDCProvider{AccountID: account, URL: strings.TrimPrefix(i.URL, "https://") + path,
		ClientIDs: []string{"app"}, Thumbprints: []string{thumbprint}}
	i.site.Must(i.site.Write(context.Background(), func(ctx context.Context, tx store.Tx) error {
		return iam.OIDCProviders.Add(ctx, tx, p)
	}))
	return p
}

// addRole registers the issuer, and adds a role for its subject "ann".
func (i *issuer) addRole(permissions string) string {
	p := i.register(i.site.Root.Account, "", i.thumbprint())
	return addRole(i.site.Root, "web", fmt.Sprintf(`"Effect": "Allow", "Principal": {"Federated": %q},
		"Action": ["sts:AssumeRoleWithWebIdentity", "sts:TagSession", "sts:SetSourceIdentity"],
		"Condition": {"StringEquals": {"%[2]s:sub": "ann", "%[2]s:aud": "app", "%[2]s:branch": "main"}}`, p.ARN(), p.URL),
		strings.ReplaceAll(permissions, "ISSUER", p.URL))
}

func (i *issuer) token(changes claims) string {
	return i.sign(jose.SigningKey{Algorithm: jose.ES256, Key: i.key.Load()}, changes)
}

func (i *issuer) sign(key jose.SigningKey, changes claims) string {
	all := claims{"iss": i.URL, "sub": "ann", "aud": "app", "branch": "main", "exp": time.Now().Add(time.Hour).Unix()}
	maps.Copy(all, changes)
	signer, err := jose.NewSigner(key, nil)
	i.site.Must(err)
	token, err := jwt.Signed(signer).Claims(all).Serialize()
	i.site.Must(err)
	return token
}

func exchange(c *servicetest.Client, arn, token string) *servicetest.Response {
	return c.Query("sts:AssumeRoleWithWebIdentity", "RoleArn", arn, "RoleSessionName", "job", "WebIdentityToken", token)
}

func TestWebIdentity(t *testing.T) {
	t.Parallel()
	s := servicetest.New(t, servicetest.OpenLoopback)
	i, anonymous := newIssuer(t, s), &servicetest.Client{Site: s}
	arn := i.addRole(allowDescribe + `,
		"Condition": {"StringEquals": {"aws:PrincipalTag/team": "red", "ISSUER:sub": "ann"}}`)

	tagged := i.token(claims{"https://aws.amazon.com/tags": claims{"principal_tags": claims{"team": []string{"red"}}},
		"https://aws.amazon.com/source_identity": "ann", "aud": []string{"other", "app"}, "x": strings.Repeat("x", 14000)})
	response := exchange(anonymous, arn, tagged).OK("<Audience>app<", "<SourceIdentity>ann<", ":assumed-role/web/job<")
	anonymous.Session(response).Query("ec2:DescribeVpcs").OK()
	anonymous.Session(exchange(s.Other, arn, i.token(nil))).Query("ec2:DescribeVpcs").Fails("UnauthorizedOperation")
	anonymous.REST("sts", http.MethodGet, "/?"+url.Values{"Action": {"AssumeRoleWithWebIdentity"}, "RoleArn": {arn},
		"RoleSessionName": {"job"}, "WebIdentityToken": {tagged + "\n"}}.Encode(), "").OK("<SessionToken>", "/2011-06-15/")
	assume(anonymous, arn).Fails("MissingAuthenticationToken")

	for _, tt := range []struct {
		changes claims
		code    string
	}{
		{claims{"sub": "bob"}, "AccessDenied"},
		{claims{"sub": "bob", "SUB": "ann"}, "AccessDenied"},
		{claims{"branch": "fork"}, "AccessDenied"},
		{claims{"aud": "other"}, "InvalidIdentityToken"},
		{claims{"iss": i.URL + "/unregistered"}, "InvalidIdentityToken"},
		{claims{"exp": nil}, "InvalidIdentityToken"},
		{claims{"exp": time.Now().Add(-time.Minute).Unix()}, "ExpiredTokenException"},
		{claims{"nbf": time.Now().Add(time.Hour).Unix()}, "InvalidIdentityToken"},
		{claims{"x": strings.Repeat("x", 20000)}, "ValidationError"},
		{claims{"https://aws.amazon.com/source_identity": "a b"}, "ValidationError"},
		{claims{"https://aws.amazon.com/tags/principal_tags/k": strings.Repeat("x", 257)}, "ValidationError"},
		{claims{"https://aws.amazon.com/tags/principal_tags/aws:k": "v"}, "InvalidParameterValue"},
	} {
		exchange(anonymous, arn, i.token(tt.changes)).Fails(tt.code)
	}
	exchange(anonymous, arn+"x", i.token(nil)).Fails("AccessDenied")
	exchange(anonymous, addRole(s.Root, "open", trusts("*"), stsAllowAll), i.token(nil)).Fails("AccessDenied")
	exchange(anonymous, arn, i.sign(jose.SigningKey{Algorithm: jose.HS256, Key: make([]byte, 32)}, nil)).
		Fails("InvalidIdentityToken")
	i.rotate("first") // another key with the same ID
	exchange(anonymous, arn, i.token(nil)).Fails("InvalidIdentityToken", "signature")
	i.rotate("second")
	exchange(anonymous, arn, i.token(nil)).OK()
	for n := range 5 {
		unknown := *i.key.Load()
		unknown.KeyID = fmt.Sprint(n)
		exchange(anonymous, arn, i.sign(jose.SigningKey{Algorithm: jose.ES256, Key: unknown}, nil)).
			Fails("InvalidIdentityToken")
	}
	if got := i.fetches.Load(); got != 3 {
		t.Errorf("the keys were fetched %d times, want 3: at first, after the rotation, and for one unknown ID", got)
	}
}

func TestProvidersFollowTheReach(t *testing.T) {
	t.Parallel()
	s := servicetest.New(t)
	i := newIssuer(t, s)
	exchange(&servicetest.Client{Site: s}, i.addRole(stsAllowAll), i.token(nil)).
		Fails("InvalidIdentityToken", "retrieve verification key")
	if got := i.fetches.Load(); got != 0 {
		t.Errorf("the keys of a provider on loopback were fetched %d times", got)
	}
}

// A provider that cannot be used always gives the same error, whatever it has answered.
func TestUnusableProviders(t *testing.T) {
	t.Parallel()
	s := servicetest.New(t, servicetest.OpenLoopback)
	i, anonymous := newIssuer(t, s), &servicetest.Client{Site: s}
	arn := i.addRole(stsAllowAll)
	exchange(anonymous, arn, i.token(nil)).OK()
	const want = "<Message>Couldn't retrieve verification key from your identity provider.<"
	check := func(r *servicetest.Response) {
		t.Helper()
		if r.Fails("InvalidIdentityToken"); !strings.Contains(html.UnescapeString(r.Body), want) {
			t.Errorf("got %s, want %s", r.Body, want)
		}
	}
	for _, path := range []string{"/redirect", "/large", "/mismatch", "/private"} {
		i.register(s.Root.Account, path, i.thumbprint())
		check(exchange(anonymous, arn, i.token(claims{"iss": i.URL + path})))
	}
	i.register(s.Other.Account, "", strings.Repeat("0", 40)) // the first account's thumbprint must not count
	check(exchange(anonymous, "arn:aws:iam::"+s.Other.Account+":role/web", i.token(nil)))
}
