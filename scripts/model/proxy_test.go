package model

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"eucad/api/sigv4/sigv4test"
	"eucad/roles/peer"
	"eucad/scripts/tier"
	"eucad/store/cloud/authority"
)

// startNginx runs the manual's configuration with other addresses and paths. It returns a client at 127.0.0.77.
func (c *cloud) startNginx(host string) *http.Client {
	ca, err := peer.OpenCA(c.path("issuer"))
	c.must(err)
	cert, err := ca.Server([]string{host}, time.Hour)
	c.must(err)
	key, err := x509.MarshalPKCS8PrivateKey(cert.PrivateKey)
	c.must(err)
	page, err := os.ReadFile("../../docs/install/remote-access.md")
	c.must(err)
	site := strings.NewReplacer("listen ", "listen "+host+":", "127.0.0.1:", host+":1", "/etc/ssl/private", c.dir).
		Replace(string(regexp.MustCompile("(?s)```nginx\n(.*?)```").FindSubmatch(page)[1]))
	for _, kind := range []string{"client_body", "proxy", "fastcgi", "uwsgi", "scgi"} {
		site += kind + "_temp_path tmp;\n"
	}
	for name, content := range map[string][]byte{
		"cloud.crt":  authority.PEM(cert.Leaf),
		"cloud.key":  pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}),
		"nginx.conf": []byte("daemon off; master_process off; pid pid; events {} http { access_log off;\n" + site + "}"),
	} {
		c.must(os.WriteFile(c.path(name), content, 0o600))
	}
	cmd := exec.CommandContext(c.t.Context(), "nginx", "-e", "stderr", "-p", c.dir, "-c", "nginx.conf")
	cmd.Stderr, cmd.SysProcAttr = c.t.Output(), &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	c.must(cmd.Start())
	c.t.Cleanup(func() { cmd.Wait() })
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca.PEM())
	return &http.Client{Timeout: waitMax, Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots},
		DialContext: (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 77)}}).DialContext}}
}

func TestBehindNginx(t *testing.T) {
	tier.Require(t, tier.Clients)
	if _, err := exec.LookPath("nginx"); err != nil {
		tier.Missing(t, "install nginx-light")
	}
	t.Parallel()
	c := newCloud(t)
	host, _, _ := strings.Cut(c.front.args[slices.Index(c.front.args, "--listen")+1], ":")
	api, console := "https://"+host+":8443", "https://"+host+":9443"
	c.front.args = append(c.front.args, "--endpoint", api, "--console", host+":18780", "--console-url", console)
	c.start(c.front)
	a, proxied := c.account("admin"), c.startNginx(host)
	c.await("the console answers through nginx", func() error {
		resp, err := proxied.Get(console + "/login")
		if err == nil && resp.Body.Close() == nil && resp.StatusCode != http.StatusOK {
			t.Fatal("the login page:", resp.Status)
		}
		return err
	})
	call := func(want int, method, url string, body []byte) []byte {
		t.Helper()
		r, err := http.NewRequest(method, url, bytes.NewReader(body))
		c.must(err)
		r.Header = http.Header{"X-Amz-Meta-Build_id": {"1"}, "X-Amz-Meta-App.name": {"2"},
			"X-Forwarded-For": {"192.0.2.1"}, "X-Forwarded-Proto": {"https"}}
		sigv4test.SignFor("s3", r, "UNSIGNED-PAYLOAD", a.AccessKeyID, a.SecretAccessKey)
		resp, err := proxied.Do(r)
		c.must(err)
		defer resp.Body.Close()
		got, err := io.ReadAll(resp.Body)
		if err != nil || resp.StatusCode != want {
			t.Fatalf("%s %s: %s, %v, want %d: %.400q", method, url, resp.Status, err, want, got)
		}
		return got
	}
	const path = "/bucket/a//b%20c"
	data := randomBytes(1, 3<<20)
	call(200, "PUT", api+"/bucket", nil)
	call(200, "PUT", api+path, data)
	const deny = `{"Effect": "Deny", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::bucket/*",
		"Condition": {%s}}`
	call(204, "PUT", api+"/bucket?policy=", fmt.Appendf(nil, `{"Version": "2012-10-17", "Statement": [`+deny+","+deny+"]}",
		`"Bool": {"aws:SecureTransport": "false"}`, `"NotIpAddress": {"aws:SourceIp": "127.0.0.77/32"}`))
	call(403, "GET", api+path, nil)

	c.front.args = append(c.front.args, "--trusted-proxies", "127.0.0.1")
	c.crash(c.front)
	c.must(compareBytes(call(200, "GET", api+path, nil), data))
	call(403, "GET", "http://"+host+":18773"+path, nil)
}
