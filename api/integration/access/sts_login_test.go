package access

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/json"
	"encoding/xml"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"eucad/api/service/servicetest"
)

// Vault and aws-iam-authenticator identify a client by forwarding a request that it has signed. They use no SDK.

const (
	identityForm = "Action=GetCallerIdentity&Version=2011-06-15"
	basicTime    = "20060102T150405Z"
)

type callerIdentity struct {
	Account, Arn string
	UserID       string `xml:"UserId" json:"UserId"`
}

func scope(stamp string) string { return stamp[:8] + "/us-east-1/sts/aws4_request" }

// signature signs the named headers of a request for the path "/".
func signature(r *http.Request, body, names, stamp, secret string) string {
	text := r.Method + "\n/\n" + r.URL.RawQuery + "\n"
	for name := range strings.SplitSeq(names, ";") {
		text += name + ":" + r.Header.Get(name) + "\n"
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%s\n%s\n%x", text, names, sha256.Sum256([]byte(body))))
	text = fmt.Sprintf("AWS4-HMAC-SHA256\n%s\n%s\n%x", stamp, scope(stamp), sum)
	key := []byte("AWS4" + secret)
	for _, part := range append(strings.Split(scope(stamp), "/"), text) {
		mac := hmac.New(sha256.New, key)
		mac.Write([]byte(part))
		key = mac.Sum(nil)
	}
	return fmt.Sprintf("%x", key)
}

// forward sends a request to the site over loopback, with the Host header that the client has signed.
func forward(s *servicetest.Site, r *http.Request) (status int, contentType string, body []byte) {
	server := httptest.NewServer(s.API())
	defer server.Close()
	r.URL.Scheme, r.URL.Host, r.Host, r.RequestURI = "http", server.Listener.Addr().String(), r.Header.Get("Host"), ""
	response, err := server.Client().Transport.RoundTrip(r) // neither program follows a redirect
	s.Must(err)
	defer response.Body.Close()
	body, err = io.ReadAll(response.Body)
	s.Must(err)
	return response.StatusCode, response.Header.Get("Content-Type"), body
}

// loginClients returns a user and a role session without permissions, and who they are. The IDs come from GetUser
// and GetRole, which Vault calls with the bare name to resolve a bound ARN.
func loginClients(s *servicetest.Site) map[*servicetest.Client]callerIdentity {
	account, user := s.Root.Account, s.Root.AddUser("ann")
	userARN, roleARN := "arn:aws:iam::"+account+":user/team/ann", "arn:aws:iam::"+account+":role/team/app"
	s.Root.Query("iam:UpdateUser", "UserName", "ann", "NewPath", "/team/").OK()
	s.Root.Query("iam:CreateRole", "RoleName", "app", "Path", "/team/",
		"AssumeRolePolicyDocument", servicetest.Policy(trusts(account))).OK()
	session := s.Root.Session(s.Root.Query("sts:AssumeRole", "RoleArn", roleARN, "RoleSessionName", "job"))
	vault := s.Root.AddUser("vault",
		servicetest.Policy(`"Effect": "Allow", "Action": ["iam:GetUser", "iam:GetRole"], "Resource": "*"`))
	userID := vault.Query("iam:GetUser", "UserName", "ann").OK("<Arn>" + userARN + "<").Field("UserId")
	roleID := vault.Query("iam:GetRole", "RoleName", "app").OK("<Arn>" + roleARN + "<").Field("RoleId")
	return map[*servicetest.Client]callerIdentity{
		user:    {account, userARN, userID},
		session: {account, "arn:aws:sts::" + account + ":assumed-role/app/job", roleID + ":job"},
	}
}

func vaultRequest(c *servicetest.Client) *http.Request {
	r := httptest.NewRequest(http.MethodPost, "/", strings.NewReader(identityForm))
	r.URL.Path = "//" // Vault puts a slash between its endpoint and the client's path
	stamp, names := time.Now().UTC().Format(basicTime), "content-length;content-type;host;x-amz-date;"
	r.Header = http.Header{"Host": {"sts.amazonaws.com"}, "Content-Length": {fmt.Sprint(len(identityForm))},
		"Content-Type": {"application/x-www-form-urlencoded; charset=utf-8"}, "X-Amz-Date": {stamp},
		"X-Vault-Aws-Iam-Server-Id": {"vault.example"}}
	if c.Token != "" {
		r.Header.Set("X-Amz-Security-Token", c.Token)
		names += "x-amz-security-token;"
	}
	names += "x-vault-aws-iam-server-id"
	r.Header.Set("Authorization", fmt.Sprintf("AWS4-HMAC-SHA256 Credential=%s/%s, SignedHeaders=%s, Signature=%s",
		c.KeyID, scope(stamp), names, signature(r, identityForm, names, stamp, c.Secret)))
	return r
}

func TestVaultLogin(t *testing.T) {
	t.Parallel()
	s := servicetest.New(t)
	for c, want := range loginClients(s) {
		status, contentType, body := forward(s, vaultRequest(c))
		var got struct {
			XMLName                 xml.Name `xml:"GetCallerIdentityResponse"`
			GetCallerIdentityResult callerIdentity
		}
		if status != http.StatusOK || contentType != "text/xml" || !strings.HasPrefix(string(body), "<?xml") ||
			xml.Unmarshal(body, &got) != nil || got.GetCallerIdentityResult != want {
			t.Errorf("got %d %s %s, want text/xml with %v", status, contentType, body, want)
		}

		// Vault checks the content type before the status, so it shows an error only if that has the same type.
		r := vaultRequest(c)
		r.Header.Set("X-Vault-Aws-Iam-Server-Id", "other.example")
		if status, contentType, body = forward(s, r); status != http.StatusForbidden || contentType != "text/xml" {
			t.Errorf("a login for another server gives %d %s %s, want 403 text/xml", status, contentType, body)
		}
	}
}

func authenticatorRequest(c *servicetest.Client, expires string, age time.Duration) *http.Request {
	const names = "host;x-k8s-aws-id"
	stamp := time.Now().Add(-age).UTC().Format(basicTime)
	q := url.Values{"X-Amz-Algorithm": {"AWS4-HMAC-SHA256"}, "X-Amz-Credential": {c.KeyID + "/" + scope(stamp)},
		"X-Amz-Date": {stamp}, "X-Amz-Expires": {expires}, "X-Amz-SignedHeaders": {names}}
	if c.Token != "" {
		q.Set("X-Amz-Security-Token", c.Token)
	}
	r := httptest.NewRequest(http.MethodGet, "/?"+identityForm+"&"+q.Encode(), nil)
	r.Header = http.Header{"Host": {"sts.amazonaws.com"}, "X-K8s-Aws-Id": {"prod"}, "Accept": {"application/json"}}
	r.URL.RawQuery += "&X-Amz-Signature=" + signature(r, "", names, stamp, c.Secret)
	return r
}

func TestKubernetesAuthenticator(t *testing.T) {
	t.Parallel()
	s := servicetest.New(t)
	for c, want := range loginClients(s) {
		for _, tt := range []struct {
			cluster, expires string
			age              time.Duration
			valid            bool
		}{
			{"prod", "60", 0, true},
			{"prod", "0", 0, true},                 // the authenticator's client asks for 60 nanoseconds
			{"prod", "60", 10 * time.Minute, true}, // kubectl keeps a token for 14 minutes
			{"prod", "60", 16 * time.Minute, false},
			{"other", "60", 0, false},
		} {
			r := authenticatorRequest(c, tt.expires, tt.age)
			r.Header.Set("X-K8s-Aws-Id", tt.cluster)
			status, contentType, body := forward(s, r)
			var got struct {
				GetCallerIdentityResponse struct{ GetCallerIdentityResult callerIdentity }
			}
			if (status == http.StatusOK) != tt.valid || contentType != "application/json" ||
				json.Unmarshal(body, &got) != nil ||
				(got.GetCallerIdentityResponse.GetCallerIdentityResult == want) != tt.valid {
				t.Errorf("%+v as %v: got %d %s %s", tt, want, status, contentType, body)
			}
		}
	}
}
