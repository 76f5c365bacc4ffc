package server

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"sync"
	"time"

	"eucad/api/rds/channel"
)

// Synchronous replication alone leaves a cut-off primary that answers reads, and that reports success for a commit
// whose wait is cancelled or switched off. So it also needs a lease from its standby. The primary counts from before it
// asks, and the standby from when it grants, so their clocks need not agree.
const (
	leasePort = 7400
	leaseTime = 5 * time.Second
	askEvery  = 500 * time.Millisecond

	// margin allows for the clocks' rates, and for killing the engine.
	margin = 500 * time.Millisecond

	// The primary complains first, and early enough to be released before its lease ends. So a cut between the two
	// costs no failover.
	lostAfter   = 2 * time.Second
	silentAfter = 4 * time.Second
)

// A message is a request for a lease, or its grant. An HMAC follows it.
type message struct {
	Grant bool
	Epoch uint64
	Nonce uint64
	Asked time.Duration // by the primary's clock
}

type lease struct {
	conn  *net.UDPConn
	start time.Time

	mu      sync.Mutex
	desired channel.Desired
	since   time.Time // when the partner or the term last changed
	nonce   uint64    // changes when earlier requests must no longer count
	renewed time.Time // a primary's lease began then
	granted time.Time // a standby's last grant
}

func newLease(self netip.Addr) (*lease, error) {
	conn, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(netip.AddrPortFrom(self, leasePort)))
	if err != nil {
		return nil, fmt.Errorf("listen for leases: %w", err)
	}
	now := time.Now() // this guest may have granted one just before its reboot
	return &lease{conn: conn, start: now, granted: now, nonce: rand.Uint64()}, nil
}

func (l *lease) follow(d *channel.Desired) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if d.Role == channel.Stopped { // an engine answers until it has stopped
		return
	}
	if old := &l.desired; old.Partner != d.Partner || old.Epoch != d.Epoch {
		l.since, l.renewed, l.nonce = time.Now(), time.Time{}, rand.Uint64()
	} else if old.Term != d.Term {
		l.since = time.Now()
	}
	l.desired = *d
}

// allows reports whether the engine may run.
func (l *lease) allows() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.desired.Standby == "" || time.Since(l.renewed) < leaseTime
}

// await is allows after the time that a first request needs.
func (l *lease) await(ctx context.Context) bool {
	for start := time.Now(); !l.allows(); {
		if time.Since(start) > lostAfter || !pause(ctx, 20*time.Millisecond, nil) {
			return false
		}
	}
	return true
}

// outstanding returns for how long a former primary may still run.
func (l *lease) outstanding() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return time.Until(l.granted.Add(leaseTime + margin))
}

// shorten accounts for a time in which the guest, and with it its clock, stood still.
func (l *lease) shorten(by time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.renewed, l.nonce = l.renewed.Add(-by), rand.Uint64()
}

// partner reports whether there is one, and whether it has been heard lately.
func (l *lease) partner() (has, lost, silent bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	has = l.desired.Partner.IsValid()
	quiet := func(last time.Time) time.Duration { return min(time.Since(last), time.Since(l.since)) }
	isPrimary := l.desired.Role == channel.Primary
	return has, has && isPrimary && quiet(l.renewed) > lostAfter, has && !isPrimary && quiet(l.granted) > silentAfter
}

func (l *lease) ask() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.desired.Role == channel.Primary {
		l.send(message{Epoch: l.desired.Epoch, Nonce: l.nonce, Asked: time.Since(l.start)})
	}
}

func (l *lease) sign(body []byte) []byte {
	mac := hmac.New(sha256.New, []byte(l.desired.Secret))
	mac.Write(body)
	return mac.Sum(nil)
}

func (l *lease) send(m message) {
	body, _ := binary.Append(nil, binary.BigEndian, m) // it has a fixed size
	// A lost packet needs no other handling than a dead partner.
	l.conn.WriteToUDPAddrPort(append(body, l.sign(body)...), netip.AddrPortFrom(l.desired.Partner, leasePort))
}

// answer handles the partner's messages until ctx ends.
func (l *lease) answer(ctx context.Context) error {
	defer context.AfterFunc(ctx, func() { l.conn.Close() })()
	packet := make([]byte, 128)
	for {
		n, err := l.conn.Read(packet)
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return fmt.Errorf("receive leases: %w", err)
		}
		l.receive(packet[:n])
	}
}

func (l *lease) receive(packet []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	var m message
	n, err := binary.Decode(packet, binary.BigEndian, &m)
	if err != nil || !hmac.Equal(packet[n:], l.sign(packet[:n])) || m.Epoch != l.desired.Epoch {
		return
	}
	switch asked := l.start.Add(m.Asked); {
	case !m.Grant && l.desired.Role == channel.Replica && l.desired.Acknowledge:
		l.granted, m.Grant = time.Now(), true
		l.send(m)
	case m.Grant && m.Nonce == l.nonce && asked.After(l.renewed):
		l.renewed = asked
	}
}
