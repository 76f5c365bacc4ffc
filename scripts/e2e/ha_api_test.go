package e2e

import (
	"bytes"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	neturl "net/url"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"golang.org/x/sys/unix"
)

// An apiClient calls the front end of a chosen host from the host "outside". It never retries, so that
// its caller knows exactly which calls were acknowledged.
type apiClient struct {
	http   *http.Client
	keys   aws.Credentials
	region string
}

func newAPIClient(t testing.TB, l *lab, env []string, bundle string) *apiClient {
	t.Helper()
	pem, err := os.ReadFile(bundle)
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(pem)
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots},
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			return fromOutside(l, func() (net.Conn, error) { return new(net.Dialer).DialContext(ctx, network, address) })
		}}
	t.Cleanup(transport.CloseIdleConnections)
	vars := variablesOf(env)
	return &apiClient{http: &http.Client{Transport: transport}, region: vars["AWS_REGION"],
		keys: aws.Credentials{AccessKeyID: vars["AWS_ACCESS_KEY_ID"], SecretAccessKey: vars["AWS_SECRET_ACCESS_KEY"]}}
}

func variablesOf(env []string) map[string]string {
	vars := map[string]string{}
	for _, kv := range env {
		name, value, _ := strings.Cut(kv, "=")
		vars[name] = value
	}
	return vars
}

func fromOutside[T any](l *lab, open func() (T, error)) (T, error) {
	return inNetworkOf(l, "outside", open)
}

// inNetworkOf calls open in the network of a host. The sockets that it opens stay there.
func inNetworkOf[T any](l *lab, host string, open func() (T, error)) (v T, err error) {
	text, err := os.ReadFile(filepath.Join(l.hostDir(host), "pid"))
	if err != nil {
		return v, err
	}
	pid, _, _ := strings.Cut(string(text), " ")
	space, err := os.Open("/proc/" + pid + "/ns/net")
	if err != nil {
		return v, err
	}
	defer space.Close()
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread() // never unlocked, so that no other goroutine gets this thread
		if err = unix.Setns(int(space.Fd()), unix.CLONE_NEWNET); err == nil {
			v, err = open()
		}
	}()
	<-done
	return v, err
}

// An apiError is an answer other than a success.
type apiError struct {
	status int
	body   string
}

func (e *apiError) Error() string { return fmt.Sprintf("status %d: %.400s", e.status, e.body) }

// retryable reports whether AWS's SDKs would retry after err.
func retryable(err error) bool {
	e, ok := errors.AsType[*apiError](err)
	return !ok || e.status == 500 || e.status >= 502 && e.status <= 504
}

// ec2 calls an action with pairs of parameters and values, and decodes the answer into out unless that is nil.
func (c *apiClient) ec2(ctx context.Context, host string, out any, action string, pairs ...string) error {
	form := neturl.Values{"Action": {action}, "Version": {"2016-11-15"}}
	for i := 0; i < len(pairs); i += 2 {
		form.Set(pairs[i], pairs[i+1])
	}
	body, err := c.send(ctx, host, "ec2", "POST", "", []byte(form.Encode()))
	if err == nil && out != nil {
		err = xml.Unmarshal(body, out)
	}
	if err != nil {
		return fmt.Errorf("%s on %s: %w", action, host, err)
	}
	return nil
}

func (c *apiClient) s3(ctx context.Context, host, method, path string, body []byte) ([]byte, error) {
	body, err := c.send(ctx, host, "s3", method, path, body)
	if err != nil {
		return nil, fmt.Errorf("%s %s on %s: %w", method, path, host, err)
	}
	return body, nil
}

func (c *apiClient) send(ctx context.Context, host, service, method, path string, body []byte) ([]byte, error) {
	url := "https://10.0.0." + strings.TrimPrefix(host, "host") + ":8773/" + path
	r, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	sum := sha256.Sum256(body)
	hash := hex.EncodeToString(sum[:])
	if service == "s3" {
		r.Header.Set("X-Amz-Content-Sha256", hash)
	} else {
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	if err := v4.NewSigner().SignHTTP(ctx, c.keys, r, hash, service, c.region, time.Now()); err != nil {
		return nil, err
	}
	answer, err := c.http.Do(r)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	if body, err = io.ReadAll(answer.Body); err == nil && answer.StatusCode/100 != 2 {
		err = &apiError{answer.StatusCode, string(body)}
	}
	return body, err
}
