package agent

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"

	"github.com/miekg/dns"

	"eucad/roles/testguest"
)

func (a *agent) resolve(ctx context.Context, name string) (string, error) {
	if len(a.lease.Resolvers) == 0 {
		return "", errors.New("the guest's DHCP lease names no resolver")
	}
	resolver := a.lease.Resolvers[0]
	question := new(dns.Msg).SetQuestion(dns.Fqdn(name), dns.TypeA)
	reply, err := dns.ExchangeContext(ctx, question, netip.AddrPortFrom(resolver, 53).String())
	if err != nil {
		return "", err
	}
	for _, record := range reply.Answer {
		if a, ok := record.(*dns.A); ok {
			return a.A.String(), nil
		}
	}
	return "", fmt.Errorf("the resolver %s has no address of %s (%s)", resolver, name, dns.RcodeToString[reply.Rcode])
}

// metadata reads a path with IMDSv2.
func metadata(ctx context.Context, path string) (string, error) {
	token, err := callMetadata(ctx, "PUT", "api/token", "X-aws-ec2-metadata-token-ttl-seconds", "3600")
	if err != nil {
		return "", err
	}
	return callMetadata(ctx, "GET", path, "X-aws-ec2-metadata-token", token)
}

func callMetadata(ctx context.Context, method, path, header, value string) (string, error) {
	r, err := http.NewRequestWithContext(ctx, method, "http://169.254.169.254/latest/"+path, nil)
	if err != nil {
		return "", err
	}
	r.Header.Set(header, value)
	r.Close = true // after a migration, another node answers
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return "", fmt.Errorf("%s %s: %s", method, r.URL, resp.Status)
	}
	body, err := io.ReadAll(io.LimitReader(resp.Body, 1<<10))
	return string(body), err
}

// serveFetch answers Fetch for as long as the guest runs. It reads nothing, because the port is public.
func serveFetch(bootID string) error {
	l, err := net.ListenTCP("tcp4", &net.TCPAddr{Port: testguest.Port})
	if err != nil {
		return err
	}
	content := testguest.Pattern(bootID)[:testguest.FetchSize]
	go func() {
		for {
			if c, err := l.Accept(); err == nil {
				go func() {
					defer c.Close()
					c.Write(content)
				}()
			}
		}
	}()
	return nil
}
