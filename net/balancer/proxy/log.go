package proxy

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"reflect"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"eucad/net/balancer"
)

const (
	microseconds = "2006-01-02T15:04:05.000000Z"
	seconds      = "2006-01-02T15:04:05"

	// AWS truncates these fields.
	maxLoggedAgent = 8 << 10
	maxLoggedALPN  = 256
)

// A record is what access logs say about both requests and connections.
type record struct {
	target                         *target
	forwarded, answered, responded time.Time
	received                       atomic.Int64
	sent                           int64
	head, sentBody                 int64 // the parts of those that are the request's head and the response's body
}

// A logLine has a space after each field. An empty field appears as a hyphen.
type logLine []byte

func (l logLine) words(words ...string) logLine {
	for _, w := range words {
		l = append(append(l, cmp.Or(w, "-")...), ' ')
	}
	return l
}

// quoted escapes whatever would let a client forge a field or a line.
func (l logLine) quoted(texts ...string) logLine {
	const digits = "0123456789ABCDEF"
	for _, text := range texts {
		l = append(l, '"')
		for _, c := range []byte(cmp.Or(text, "-")) {
			if c < ' ' || c > '~' || c == '"' || c == '\\' {
				l = append(l, '\\', 'x', digits[c>>4], digits[c&15])
			} else {
				l = append(l, c)
			}
		}
		l = append(l, '"', ' ')
	}
	return l
}

func (l logLine) number(n int64) logLine { return append(strconv.AppendInt(l, n, 10), ' ') }

func (l logLine) time(t time.Time, layout string) logLine {
	return append(t.UTC().AppendFormat(l, layout), ' ')
}

// stages appends the seconds that the request, the target and the response took.
func (l logLine) stages(start time.Time, r *record, decimals int) logLine {
	if r.answered.IsZero() || r.responded.IsZero() {
		return l.words("-1", "-1", "-1")
	}
	for _, end := range [...]time.Time{r.forwarded, r.answered, r.responded} {
		l, start = append(strconv.AppendFloat(l, end.Sub(start).Seconds(), 'f', decimals, 64), ' '), end
	}
	return l
}

func (l logLine) sizes(r *record) logLine { return l.number(r.received.Load()).number(r.sent) }

func (r *record) targetAddr() string {
	if r.target == nil || !r.target.addr.IsValid() { // a function has no address
		return ""
	}
	return r.target.addr.String()
}

// writeLog calls format only if access logs are enabled.
func (p *Proxy) writeLog(format func(logLine) logLine) {
	if p.log == nil || p.config.Load().AccessLogs == 0 {
		return
	}
	buf := getBuffer(smallBuffer)
	defer buf.release()
	line := format(buf.empty)
	line[len(line)-1] = '\n'
	p.log(line)
}

func (x *exchange) log() {
	if x.listener.config.Kind == balancer.Classic {
		x.session.proxy.writeLog(x.classicLine)
	} else {
		x.session.proxy.writeLog(x.applicationLine)
	}
}

func (t *tunnel) log() {
	if t.accepted.config.Kind == balancer.Classic {
		t.proxy.writeLog(t.classicLine)
	} else if t.accepted.Protocol == balancer.TLS {
		t.proxy.writeLog(t.networkLine)
	}
}

// commonFields are those that Application and Classic Load Balancers share.
func (x *exchange) commonFields(l logLine, decimals int) logLine {
	s, c := x.session, x.listener.config
	request := cmp.Or(x.method, "-") + " " + x.listener.scheme + "://" + cmp.Or(x.host, c.DNSName) + ":" +
		x.listener.port + cmp.Or(x.uri, "-") + " " + cmp.Or(x.proto, "-")
	agent, received, sent := x.header.get("User-Agent"), x.received.Load(), x.sent
	if c.Kind == balancer.Classic { // AWS counts only their bodies
		received, sent = received-x.head, x.sentBody
	}
	return l.words(c.Name, s.remote.String(), x.targetAddr()).stages(x.start, &x.record, decimals).
		words(formatStatus(x.response.status), formatStatus(x.targetStatus)).number(received).number(sent).
		quoted(request, agent[:min(len(agent), maxLoggedAgent)]).words(s.handshake.cipher, s.handshake.protocol)
}

func (x *exchange) classicLine(l logLine) logLine {
	return x.commonFields(l.time(x.start, microseconds), 6)
}

func (x *exchange) applicationLine(l logLine) logLine {
	kind, h := x.listener.scheme, &x.session.handshake
	switch {
	case x.response.status == http.StatusSwitchingProtocols:
		kind = strings.Replace(kind, "http", "ws", 1)
	case x.grpc():
		kind = "grpcs"
	case h.alpn == "h2":
		kind = "h2"
	}
	var group, domain, priority, action, location string
	if x.group != nil {
		group = x.group.ID
	}
	if h.nameMatched {
		domain = h.serverName
	}
	if x.action != nil {
		priority, action = strconv.Itoa(x.action.priority), x.action.name
		if x.action.Redirect != nil {
			location = x.response.header.get("Location")
		}
	}
	v := cmp.Or(x.violation, new(violation))
	l = x.commonFields(l.words(kind).time(time.Now(), microseconds), 3).
		words(group).quoted(x.trace, domain, h.certificate).words(priority).time(x.start, microseconds).
		quoted(action, location, string(x.functionFailure())).
		quoted(x.targetAddr(), formatStatus(x.targetStatus), v.class, v.reason)
	return fmt.Appendf(l, "TID_%016x%016x ", x.session.start.UnixNano(), x.session.id)
}

func (t *tunnel) classicLine(l logLine) logLine {
	return l.time(t.start, microseconds).words(t.accepted.config.Name, t.remote.String(), t.targetAddr()).
		stages(t.start, &t.record, 6).words("", "").sizes(&t.record).quoted("- - - ", "").
		words(t.handshake.cipher, t.handshake.protocol)
}

func (t *tunnel) networkLine(l logLine) logLine {
	h := &t.handshake
	var took, protocol string
	if t.tlsError == nil {
		took = strconv.FormatInt(h.took.Milliseconds(), 10)
		_, minor, _ := strings.Cut(h.protocol, ".")
		protocol = "tlsv1" + cmp.Or(minor, "0")
	}
	return l.words("tls", "2.0").time(time.Now(), seconds).
		words(t.accepted.config.Name, t.accepted.ID, t.remote.String(), t.local.String()).
		number(time.Since(t.start).Milliseconds()).words(took).sizes(&t.record).
		words(formatAlert(t.tlsError), h.certificate, "", h.cipher, protocol, "", url.QueryEscape(h.serverName)).
		words(h.alpn, t.targetALPN, h.offered).time(t.start, seconds)
}

func formatStatus(status int) string {
	if status == 0 {
		return ""
	}
	return strconv.Itoa(status)
}

// formatAlert returns the number of the alert with which a client ended its handshake. crypto/tls hides its type.
func formatAlert(err error) string {
	if e, ok := errors.AsType[*net.OpError](err); ok && e.Op == "remote error" && reflect.ValueOf(e.Err).CanUint() {
		return strconv.FormatUint(reflect.ValueOf(e.Err).Uint(), 10)
	}
	return ""
}

func formatALPN(names []string) string {
	var list []byte
	for _, name := range names {
		name = strings.ReplaceAll(url.QueryEscape(name), "%2F", "/")
		if len(list)+len(name)+len(`""`) > maxLoggedALPN {
			break
		}
		list = appendAll(list, `"`, name, `",`)
	}
	return strings.TrimSuffix(string(list), ",")
}
