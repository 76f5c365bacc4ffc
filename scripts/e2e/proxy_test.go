package e2e

import (
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"eucad/net/link"
	"eucad/scripts/tier"
)

// serveWeb serves HTTP and HTTPS for example.com on a host, and returns the log of requested paths. Every document is
// the configuration of an OpenID provider.
func (l *lab) serveWeb(host, caFile string) *logBuffer {
	pid, _ := strconv.Atoi(inDir(l.t, l.dir, "cut -d' ' -f1 $0/lab/hosts/$1/pid", host))
	ns, err := link.NSOf(pid)
	if err != nil {
		l.t.Fatal(err)
	}
	defer ns.Close()
	paths := &logBuffer{}
	handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintln(paths, r.URL.Path)
		issuer, _, _ := strings.Cut("https://example.com"+r.URL.Path, "/.well-known")
		fmt.Fprintf(w, `{"issuer": %q, "jwks_uri": "%[1]s/keys"}`, issuer)
	})
	listen := func(address string) *httptest.Server {
		s := &httptest.Server{Config: &http.Server{Handler: handler}}
		if err := ns.Do(func() (err error) { s.Listener, err = net.Listen("tcp", address); return err }); err != nil {
			l.t.Fatal(err)
		}
		l.t.Cleanup(s.Close)
		return s
	}
	listen(":80").Start()
	secure := listen(":443")
	secure.StartTLS()
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: secure.Certificate().Raw})
	if err := os.WriteFile(caFile, ca, 0o600); err != nil {
		l.t.Fatal(err)
	}
	return paths
}

// TestProxy makes tinyproxy the only path to a web server, and has each of eucad's HTTP clients send it a request.
func TestProxy(t *testing.T) {
	tier.Require(t, tier.Site)
	needsRootAnd(t, "tinyproxy")
	dir := t.TempDir()
	t.Setenv("SSL_CERT_FILE", filepath.Join(dir, "ca.pem"))
	inDir(t, dir, `cd $0; echo sesame >password
		printf '127.0.0.1 localhost\n198.19.0.2 example.com\n10.1.0.1 front.test\n' >hosts
		printf '%s\n' 'Port 3128' 'BasicAuth eucad sesame' 'ConnectPort 80' 'ConnectPort 443' "LogFile \"$0/log\"" >conf`)
	const address = "http://eucad@10.1.0.2:3128"
	flags := " --proxy " + address + " --proxy-password-file " + dir + "/password"
	l := newLab(t, `host outside -
host proxy - lan=10.1.0.2/24 wan=198.19.0.1/24
host web   - wan=198.19.0.2/24
host front - lan=10.1.0.1/24 -- --role all --peer-listen 10.1.0.1:8774`+flags+"\n")
	front, proxy, paths := l.front("front"), l.host("proxy"), l.serveWeb("web", filepath.Join(dir, "ca.pem"))
	proxy.background("tinyproxy -d -c " + dir + "/conf")
	proxy.ok("sh", "-c", "until ss -Hltn | grep -q :3128; do sleep 0.1; done")
	front.ok("mount", "--bind", dir+"/hosts", "/etc/hosts")
	arrives := func(path string) func(string, error) {
		return func(out string, _ error) { // most clients dislike the response
			t.Helper()
			tier.Wait(t, 2*time.Minute, "a request for "+path, func() error {
				if !strings.Contains(paths.String(), path) {
					return errors.New(out)
				}
				return nil
			})
		}
	}

	t.Log("tenants' URLs work although the proxy cannot resolve them")
	topic, _ := front.aws("sns", "create-topic", "--name", "news", "--output", "text")
	subscribe := func(url string) (string, error) {
		protocol, _, _ := strings.Cut(url, ":")
		return front.aws("sns", "subscribe", "--topic-arn", topic, "--protocol", protocol, "--notification-endpoint", url)
	}
	if out, err := subscribe("http://front.test/closed"); err != nil {
		t.Fatal(out)
	}
	arrives("/plain")(subscribe("http://example.com/plain"))
	arrives("/secure")(subscribe("https://example.com/secure"))
	arrives("/health")(front.aws("route53", "create-health-check", "--caller-reference", "1", "--health-check-config",
		"Type=HTTP,Port=80,IPAddress=198.19.0.2,ResourcePath=/health,RequestInterval=10"))
	provider, _ := front.aws("iam", "create-open-id-connect-provider", "--url", "https://example.com/sts",
		"--client-id-list", "eucad", "--thumbprint-list", strings.Repeat("0", 40), "--output", "text")
	account, _, _ := strings.Cut(provider, "oidc-provider")
	encode := func(s string) string { return base64.RawURLEncoding.EncodeToString([]byte(s)) }
	token := encode(`{"alg":"RS256"}`) + "." +
		encode(`{"iss":"https://example.com/sts","sub":"me","aud":"eucad","exp":9999999999}`) + "." + encode("unsigned")
	arrives("/sts/keys")(front.aws("sts", "assume-role-with-web-identity", "--role-arn", account+"role/any",
		"--role-session-name", "me", "--web-identity-token", token))
	if got := inDir(t, dir, "grep -o 'CONNECT [^ ]*:' $0/log | sort -u"); got != "CONNECT 198.19.0.2:" {
		t.Errorf("the proxy was asked for:\n%s", got)
	}

	t.Log("doctor reports a wrong password, and local commands need none")
	inDir(t, dir, "echo expired >$0/password")
	front.tells("check the user in --proxy", "doctor")
	inDir(t, dir, "echo sesame >$0/password")
	front.awaitOutput("0", "sh", "-c", "eucad doctor 2>&1 | grep 'HTTP proxy' | wc -l")
	front.ok("env", "HTTPS_PROXY=", "https_proxy=", "EUCAD_PROXY="+address, "EUCAD_PROXY_PASSWORD_FILE=/missing",
		"eucad", "backup", "--records-only", "--to", t.TempDir())

	t.Log("the operator's URLs need only the proxy's DNS")
	front.ok("umount", "/etc/hosts")
	proxy.ok("mount", "--bind", dir+"/hosts", "/etc/hosts")
	arrives("/sso/")(front.try("eucad", "sso", "set", "--issuer", "https://example.com/sso", "--client-id", "eucad"))
	front.env = append(front.env, "HTTPS_PROXY=", "https_proxy=", "EUCAD_PROXY="+address,
		"EUCAD_PROXY_PASSWORD_FILE="+dir+"/password", "AWS_ENDPOINT_URL_S3=https://example.com", "AWS_ACCESS_KEY_ID=a")
	arrives("/catalog")(front.try("eucad", "image", "pull", "--catalog", "https://example.com/catalog", "any"))
	arrives("/backups")(front.try("eucad", "backup", "--records-only", "--to", "s3://backups/eucad"))

	const second = "eucad --role frontend --listen 127.0.0.1:443 --peer-listen 127.0.0.1:9774 "
	_, stop := front.background("env AWS_ENDPOINT_URL_S3=https://example.com AWS_ACCESS_KEY_ID=a " +
		"AWS_SECRET_ACCESS_KEY=b " + second + "--dir /run/objects --objects s3://objects/eucad" + flags)
	arrives("/objects")("", nil)
	stop()
	front.background(second + "--dir /run/acme --endpoint https://front.test/ --acme https://example.com/acme" + flags)
	front.ok("sh", "-c", "until eucad credentials --dir /run/acme; do sleep 0.5; done")
	arrives("/acme")(front.try("openssl", "s_client", "-quiet", "-connect", "127.0.0.1:443", "-servername", "front.test"))
}
