package e2e

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	neturl "net/url"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"eucad/api/sigv4/sigv4test"
	"eucad/roles/peer"
	"eucad/scripts/tier"
	"eucad/store/sql/postgres/pgtest"
)

// A second front end is installed over SSH, and both are upgraded while a client calls them.
func TestInstallFrontEnd(t *testing.T) {
	tier.Require(t, tier.Install)
	t.Parallel()
	l, hosts := newLab(t, servers(1)), []string{"head", "n1"}
	head := l.server("head")
	database, variables := l.shareServices(hosts)
	head.give(deb(t), "/tmp/eucad.deb")
	head.ok("apt-get install /tmp/eucad.deb")
	head.ok("printf '%s\\n' " + strings.Join(variables, " ") + " >>/etc/eucad/eucad.conf")
	head.ok("echo unused | install -m 0600 /dev/stdin /etc/eucad/password")
	head.ok("eucad setup --role frontend --peer-listen 10.77.0.1:8774 --objects s3://eucad/cloud --endpoint " + url +
		" --database '" + database + "' --database-password-file /etc/eucad/password")
	head.ok("eucad install --role frontend n1")
	head.tells("standby", "frontend", "list")

	next, newer := nextPackage(t)
	head.give(newer, "/tmp/next.deb")
	finish := l.keepCalling(hosts, variablesOf(l.front("head").env))
	t.Log(head.ok("eucad upgrade /tmp/next.deb"))
	created := finish()
	head.tells("standby", "frontend", "list")
	list := l.server("n1").ok("eucad frontend list")
	if strings.Count(list, " "+next+" ") != 2 || strings.Count(list, "leader") != 1 {
		t.Errorf("after the upgrade to %s:\n%s", next, list)
	}
	if got := l.front("head").ec2("describe-key-pairs", "--query", "length(KeyPairs)"); got != fmt.Sprint(created) {
		t.Errorf("there are %s key pairs after %d calls", got, created)
	}
}

// shareServices offers a database and an S3 service on the loopback interface of each host. It returns the database's
// URL, and the variables for S3.
func (l *lab) shareServices(hosts []string) (database string, variables []string) {
	l.t.Helper()
	private, err := neturl.Parse(pgtest.URL(l.t))
	if err != nil {
		l.t.Fatal(err)
	}
	s3, dir := l.host("outside"), filepath.Join(l.dir, "s3")
	s3.background("eucad --role frontend --dir " + dir)
	s3.tells("AWS_REGION", "credentials", "--env", "--dir", dir)
	s3.credentials("--dir", dir)
	s3.bucket("eucad")
	for _, name := range hosts {
		l.forward(name, "127.0.0.1:5432", func() (net.Conn, error) {
			return net.Dial("unix", private.Query().Get("host")+"/.s.PGSQL.5432")
		})
		l.forward(name, "127.0.0.1:9000", func() (net.Conn, error) { return l.dialAPI("outside") })
	}
	variables = []string{"AWS_ENDPOINT_URL_S3=http://127.0.0.1:9000"}
	for _, name := range []string{"AWS_REGION", "AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"} {
		variables = append(variables, name+"="+variablesOf(s3.env)[name])
	}
	return "postgres://eucad@127.0.0.1" + private.Path + "?sslmode=disable", variables
}

func (l *lab) dialAPI(host string) (net.Conn, error) {
	return inNetworkOf(l, host, func() (net.Conn, error) { return net.Dial("tcp", strings.TrimPrefix(url, "http://")) })
}

// forward connects whoever calls an address in a host to what dial returns.
func (l *lab) forward(host, address string, dial func() (net.Conn, error)) {
	listener, err := inNetworkOf(l, host, func() (net.Listener, error) { return net.Listen("tcp", address) })
	if err != nil {
		l.t.Fatal(err)
	}
	l.t.Cleanup(func() { listener.Close() })
	go func() {
		for near, err := listener.Accept(); err == nil; near, err = listener.Accept() {
			if far, err := dial(); err != nil {
				near.Close()
			} else {
				go peer.Splice(context.Background(), near, far)
			}
		}
	}()
}

// keepCalling creates key pairs through each host in turn, until finish returns their number. Like a client of a name
// with several addresses, it tries the next host if one refuses the connection. It retries nothing else.
func (l *lab) keepCalling(hosts []string, env map[string]string) (finish func() int) {
	ctx, cancel := context.WithCancel(l.t.Context())
	var calls sync.WaitGroup
	created := 0
	finish = func() int { cancel(); calls.Wait(); return created }
	l.t.Cleanup(func() { finish() })
	calls.Go(func() {
		repeat(ctx, 50*time.Millisecond, func(_ context.Context, n int) {
			client := http.Client{Timeout: time.Minute, Transport: &http.Transport{DisableKeepAlives: true,
				DialContext: func(context.Context, string, string) (net.Conn, error) {
					if c, err := l.dialAPI(hosts[n%len(hosts)]); err == nil {
						return c, nil
					}
					return l.dialAPI(hosts[(n+1)%len(hosts)])
				}}}
			if err := createKeyPair(&client, env, n); err != nil {
				l.t.Errorf("%s: call %d: %v", time.Now().UTC().Format(time.TimeOnly), n, err)
				return
			}
			created++
		})
	})
	return finish
}

func createKeyPair(client *http.Client, env map[string]string, n int) error {
	r, err := sigv4test.Post(url, fmt.Sprint("Action=CreateKeyPair&KeyType=ed25519&KeyName=key-", n),
		env["AWS_ACCESS_KEY_ID"], env["AWS_SECRET_ACCESS_KEY"])
	if err != nil {
		return err
	}
	answer, err := client.Do(r)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	if answer.StatusCode != http.StatusOK {
		err = errors.Join(err, &apiError{answer.StatusCode, string(body)})
	}
	return err
}
