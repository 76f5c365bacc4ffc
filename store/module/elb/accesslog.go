package elb

import (
	"cmp"
	"context"
	"net/netip"
	"time"

	"eucad/net/balancer"
	"eucad/store"
)

// A LogTarget is where a load balancer's access logs go.
type LogTarget struct {
	Account, ARN   string
	Kind           balancer.Kind
	Bucket, Prefix string
}

// A LogCheck writes AWS's test file, and returns a Fault if logs could not be delivered. It opens its own transactions.
type LogCheck func(context.Context, LogTarget) error

// LogTarget returns where the access logs of lb go, and whether they are enabled.
func (lb *LoadBalancer) LogTarget() (t LogTarget, enabled bool) {
	t = LogTarget{Account: lb.AccountID, ARN: lb.ARN, Kind: lb.Kind}
	if c := lb.Classic; c != nil {
		t.Bucket, t.Prefix, enabled = c.Logs.Bucket, c.Logs.Prefix, c.Logs.Enabled
	} else {
		t.Bucket, t.Prefix, enabled = lb.AccessLogs()
	}
	return t, enabled
}

// A LogSource is a node whose access logs a host may send.
type LogSource struct {
	LogTarget
	Node, Host string
	Addr       netip.Addr // in the names of its files
	Expires    time.Time  // if the node has left the host
}

// KindLogSource is the kind of FormerLogSources in the change feed.
const KindLogSource store.Kind = "elb_log_source"

// logGrace is how long a host has to send the last files of a node that was moved or deleted.
const logGrace = 24 * time.Hour

// FormerLogSources outlive their nodes and load balancers. Each new one deletes those that have expired.
var FormerLogSources = store.NewTable(store.Noun{Kind: KindLogSource},
	func(s *LogSource) (id, account string) { return s.Node + "/" + s.Host, s.Account },
	store.Column[LogSource]{Name: "expires", Value: func(s *LogSource) any { return s.Expires.UnixMilli() }},
)

var expiredLogSources = FormerLogSources.Where("expires < ?")

// FindLogSource reports false unless the node has access logs, and is or recently was on the host.
func FindLogSource(ctx context.Context, rx store.Rx, node, host string) (LogSource, bool, error) {
	switch n, ok, err := Nodes.Find(ctx, rx, node); {
	case err != nil:
		return LogSource{}, false, err
	case ok && n.Host == host:
		return n.logSource(ctx, rx)
	}
	s, ok, err := FormerLogSources.Find(ctx, rx, node+"/"+host)
	return s, ok && rx.Now().Before(s.Expires), err
}

func (n *Node) logSource(ctx context.Context, rx store.Rx) (LogSource, bool, error) {
	lb, _, err := LoadBalancers.Find(ctx, rx, n.Balancer)
	target, enabled := lb.LogTarget()
	return LogSource{LogTarget: target, Node: n.ID, Host: n.Host, Addr: cmp.Or(n.PublicIP, n.PrivateIP)}, enabled, err
}

// keepLogSource lets the host that n is leaving send its last files.
func (n *Node) keepLogSource(ctx context.Context, tx store.Tx) error {
	s, enabled, err := n.logSource(ctx, tx.Rx)
	if !enabled || n.Host == "" {
		return err
	}
	expired, err := FormerLogSources.Query(ctx, tx, expiredLogSources, tx.Now().UnixMilli())
	for i := 0; i < len(expired) && err == nil; i++ {
		err = FormerLogSources.Delete(ctx, tx, expired[i])
	}
	if err != nil {
		return err
	}
	s.Expires = tx.Now().Add(logGrace)
	return FormerLogSources.Put(ctx, tx, s)
}
