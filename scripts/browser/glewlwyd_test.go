package browser

import (
	"bytes"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"eucad/api/admin"
	"eucad/scripts/tier"
)

// A glewlwyd is Debian's OpenID Connect provider. Its name is localhost, which is another site than 127.0.0.1.
type glewlwyd struct {
	site   *site
	url    string
	client http.Client
}

type object = map[string]any

const (
	glewlwydPassword = "password" // of the administrator in a new database, and of the tests' users
	glewlwydConfig   = `port=%[1]d
bind_address="127.0.0.1"
external_url="http://localhost:%[1]d"
api_prefix="api"
login_url="login.html"
log_mode="console"
log_level="ERROR"
cookie_secure=0
static_files_path="%[2]s/webapp/"
static_files_mime_types=({extension=".html" mime_type="text/html"}, {extension=".css" mime_type="text/css"},
	{extension=".js" mime_type="text/javascript"}, {extension=".json" mime_type="application/json"})
user_module_path="%[2]s/lib/glewlwyd/user"
user_middleware_module_path="empty"
client_module_path="%[2]s/lib/glewlwyd/client"
user_auth_scheme_module_path="empty"
plugin_module_path="%[2]s/lib/glewlwyd/plugin"
database={type="sqlite3" path="db"}
`
	glewlwydGroups = `UPDATE g_user_module_instance SET gumi_parameters = json_set(gumi_parameters,
	'$."data-format".groups', json('{"multiple": true, "read": true, "write": true}'))`
)

// startGlewlwyd starts a provider that ends with the test, and makes it the site's.
func startGlewlwyd(s *site) *glewlwyd {
	usr, err := filepath.Abs(buildDir + "/glewlwyd/usr")
	s.Must(err)
	libraries, _ := filepath.Glob(usr + "/lib/*-linux-gnu")
	if libraries == nil {
		tier.Missing(s.t, "Glewlwyd is not in build/glewlwyd: scripts/test browser installs it")
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	s.Must(err)
	port, dir := listener.Addr().(*net.TCPAddr).Port, s.t.TempDir()
	s.Must(errors.Join(os.Mkdir(dir+"/empty", 0o700),
		os.WriteFile(dir+"/config", fmt.Appendf(nil, glewlwydConfig, port, usr), 0o600),
		exec.Command("sqlite3", dir+"/db", "PRAGMA synchronous = off",
			".read '"+usr+"/share/dbconfig-common/data/glewlwyd/install/sqlite3'", glewlwydGroups).Run(),
		listener.Close()))
	cmd := exec.CommandContext(s.t.Context(), usr+"/bin/glewlwyd", "--config-file=config")
	cmd.Dir, cmd.Env = dir, []string{"LD_LIBRARY_PATH=" + strings.Join(libraries, ":")}
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = s.t.Output(), s.t.Output(), &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	s.Must(cmd.Start())
	s.t.Cleanup(func() { cmd.Wait() })

	g := &glewlwyd{site: s, url: fmt.Sprint("http://localhost:", port)}
	g.client.Jar, _ = cookiejar.New(nil) // it fails only for options
	tier.Wait(s.t, time.Minute, "Glewlwyd's start", func() error {
		return g.post("auth", object{"username": "admin", "password": glewlwydPassword})
	})
	g.register()
	return g
}

// register turns OpenID Connect on, with PKCE required, and introduces the provider and the console to each other.
func (g *glewlwyd) register() {
	s, issuer, secret := g.site, g.url+"/api/oidc", rand.Text()
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	s.Must(err)
	public, err := x509.MarshalPKIXPublicKey(key.Public())
	s.Must(err)
	encode := func(kind string, der []byte) string {
		return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
	}
	s.Must(g.post("mod/plugin", object{"module": "oidc", "name": "oidc", "parameters": object{
		"iss": issuer, "jwt-type": "rsa", "jwt-key-size": "256", "jwks-show": true,
		"key": encode("RSA PRIVATE KEY", x509.MarshalPKCS1PrivateKey(key)), "cert": encode("PUBLIC KEY", public),
		"access-token-duration":  3600,
		"auth-type-code-enabled": true, "pkce-allowed": true, "pkce-required": true, "name-claim": "mandatory",
		"claims": []object{{"name": "groups", "user-property": "groups", "type": "string", "mandatory": true}},
	}}))
	var console admin.SSO
	s.Must(json.Unmarshal(s.Admin(http.MethodGet, "/sso"), &console))
	s.Must(g.post("client", object{"client_id": "eucad", "name": "eucad", "confidential": true, "client_secret": secret,
		"redirect_uri": []string{console.RedirectURL}, "authorization_type": []string{"code"}, "scope": []string{},
		"token_endpoint_auth_method": []string{"client_secret_basic"}}))
	s.SetSSO(issuer, "eucad", admin.SSOFiles{ClientSecret: secret})
}

func (g *glewlwyd) post(path string, v object) error { return g.send(http.MethodPost, path, v) }

func (g *glewlwyd) send(method, path string, v object) error {
	body, err := json.Marshal(v)
	g.site.Must(err)
	request, err := http.NewRequest(method, g.url+"/api/"+path, bytes.NewReader(body))
	g.site.Must(err)
	request.Header.Set("Content-Type", "application/json")
	response, err := g.client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if body, err = io.ReadAll(response.Body); response.StatusCode != http.StatusOK {
		return fmt.Errorf("send %s to Glewlwyd: %s: %s", path, response.Status, body)
	}
	return err
}

// addUser adds a user who has consented to the console.
func (g *glewlwyd) addUser(name string, groups ...string) {
	g.site.Must(g.post("user", object{"username": name, "name": name, "password": glewlwydPassword, "groups": groups,
		"scope": []string{"openid", "g_profile"}}))
	g.site.Must(g.post("auth", object{"username": name, "password": glewlwydPassword}))
	g.site.Must(g.send(http.MethodPut, "auth/grant/eucad", object{"scope": "openid"}))
}

// login fills in the provider's login page.
func (g *glewlwyd) login(name string) {
	s := g.site
	s.Until(`document.getElementById("password")`)
	Eval[bool](s.Browser, `document.getElementById("username").focus(), true`)
	s.Type(name + "\t" + glewlwydPassword + "\r")
}

// confirm returns from the provider's page to the console.
func (g *glewlwyd) confirm() {
	g.site.Await("button", "Continue")
	g.site.Follow("Continue")
	g.site.Expect("status 401: " + g.url) // its page asks whether anyone is logged in
	g.site.Expect("status 404: " + g.url + "/locales")
}
