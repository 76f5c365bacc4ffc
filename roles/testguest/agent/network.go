package agent

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"
	"github.com/insomniacslk/dhcp/dhcpv4/nclient4"
	"github.com/miekg/dns"

	"eucad/net/link"
	"eucad/roles/testguest"
)

const device = "eth0"

// A lease is what DHCP has told the guest.
type lease struct {
	address          netip.Prefix
	router, resolver netip.Addr
	mtu              int
}

func configure(ctx context.Context) (l lease, err error) {
	here, err := link.Here()
	if err != nil {
		return l, err
	}
	defer here.Close()
	links, err := here.Dial()
	if err != nil {
		return l, err
	}
	defer links.Close()
	d, ok, err := links.Device(device)
	if err != nil || !ok {
		return l, errors.Join(errors.New("the guest has no network interface"), err)
	}
	if err := links.Up(d.Index, 0); err != nil {
		return l, err
	}
	if l, err = requestLease(ctx); err != nil {
		return l, fmt.Errorf("the guest got no DHCP lease: %w", err)
	}
	return l, errors.Join(links.Up(d.Index, l.mtu), links.AddAddress(d.Index, l.address), links.PutRoute(
		link.Route{Dest: netip.PrefixFrom(netip.IPv4Unspecified(), 0), Via: l.router, Device: d.Index, OnLink: true}))
}

func requestLease(ctx context.Context) (lease, error) {
	client, err := nclient4.New(device, nclient4.WithTimeout(time.Second))
	if err != nil {
		return lease{}, err
	}
	defer client.Close()
	got, err := client.Request(ctx, dhcpv4.WithRequestedOptions(dhcpv4.OptionInterfaceMTU))
	if err != nil {
		return lease{}, err
	}
	mtu, err := dhcpv4.GetUint16(dhcpv4.OptionInterfaceMTU, got.ACK.Options)
	bits, _ := got.ACK.SubnetMask().Size()
	return lease{address: netip.PrefixFrom(first(got.ACK.YourIPAddr), bits), mtu: int(mtu),
		router: first(got.ACK.Router()...), resolver: first(got.ACK.DNS()...)}, err
}

func first(list ...net.IP) (a netip.Addr) {
	if len(list) > 0 {
		a, _ = netip.AddrFromSlice(list[0].To4())
	}
	return a
}

func (l lease) resolve(ctx context.Context, name string) (string, error) {
	question := new(dns.Msg).SetQuestion(dns.Fqdn(name), dns.TypeA)
	reply, err := dns.ExchangeContext(ctx, question, netip.AddrPortFrom(l.resolver, 53).String())
	if err != nil {
		return "", err
	}
	for _, record := range reply.Answer {
		if a, ok := record.(*dns.A); ok {
			return a.A.String(), nil
		}
	}
	return "", fmt.Errorf("the resolver %s has no address of %s (%s)", l.resolver, name, dns.RcodeToString[reply.Rcode])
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
