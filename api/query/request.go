package query

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"slices"
	"strings"
	"time"

	"eucad/store/cloud"
)

// A Request is what actions may want to know of the call they serve.
type Request struct {
	ID          string // request id, a UUID
	Service     string // "ec2"
	Action      string // "RunInstances"
	Version     string // the API version the client speaks
	Account     string // account of the access key
	AccessKeyID string
	RemoteAddr  string // address of the client, without port

	Principal *cloud.Principal // nil for the account's root user

	// For whoever is told of it when it is done:
	Known   bool     // the service has the action, whose name is thus none that the caller has made up
	Code    string   // of the error that it was answered with; "" for none
	Refusal string   // see the function Refusal
	Changed []string // ids of the rows that it wrote
	Objects *Objects // of a call of S3's
	Session *Session // of a call that asks STS for credentials

	params  []param // sorted; without those of the protocol
	pageKey []byte

	authorizer func(ctx context.Context, r *Request, input any) error
}

// Objects says what a call of S3's was about.
type Objects struct {
	Bucket, Key string
	Owner       string // of the bucket
	In, Out     int64  // bytes
}

// A Session says which session a call has asked for, as far as the call got.
type Session struct {
	Account           string
	Provider, Subject string // of a verified web identity

	KeyID     string
	Principal *cloud.Principal // nil unless it was issued
}

// Refusal returns what the audit trail says about an error: the reason for a denial, or for an error with a
// Detail. Other messages may quote a secret parameter.
func Refusal(f *cloud.Fault) string {
	switch {
	case f.Detail != "":
		return f.Msg + " (" + f.Detail + ")"
	case f.Code == cloud.AccessDenied, f.Code == cloud.AccessDeniedJSON, f.Code == cloud.Unauthorized:
		return f.Msg
	}
	return ""
}

// A Done is told of each call once it is answered, or refused.
type Done func(r *http.Request, req *Request, took time.Duration)

// plainEnds are how the names of parameters end that hold no secrets. Values of tags may, and so
// may user data, tokens, URLs and whatever EC2 adds next.
var plainEnds = []string{"Id", "Name", "Type", "Count", "Zone", "Size", "Device", "Attribute", "Force", "DryRun",
	"Ip", "IpAddress", "Ipv6", "CidrBlock", "Port", "Protocol", "Group", "RuleAction", "RuleNumber", "Arn", ".arn"}

// Plain returns the first parameters that anybody may read, cut short.
func (r *Request) Plain() (plain map[string]string) {
	const most = 50
	for _, p := range r.params {
		name := p.name
		if list := strings.TrimRight(name, "0123456789"); strings.HasSuffix(list, ".") {
			name = list[:len(list)-1]
		}
		if len(plain) < most && name != "ExternalId" && // some use it as a password
			slices.ContainsFunc(plainEnds, func(end string) bool { return strings.HasSuffix(name, end) }) {
			if plain == nil {
				plain = map[string]string{}
			}
			plain[cloud.Clip(p.name)] = cloud.Clip(p.value)
		}
	}
	return plain
}

type requestKey struct{}

// FromContext returns the request being served. Outside of one it is the zero Request.
func FromContext(ctx context.Context) *Request {
	if r, ok := ctx.Value(requestKey{}).(*Request); ok {
		return r
	}
	return new(Request)
}

// withRequest returns ctx carrying r for actions, and its part that the store needs.
func withRequest(ctx context.Context, r *Request, dryRun bool) context.Context {
	ctx = context.WithValue(ctx, requestKey{}, r)
	c := r.Call()
	c.DryRun = dryRun
	return cloud.WithCall(ctx, c)
}

// Call returns who asks for what.
func (r *Request) Call() cloud.Call {
	return cloud.Call{RequestID: r.ID, AccountID: r.Account, AccessKey: r.AccessKeyID, Service: r.Service,
		Action: r.Action, Source: r.RemoteAddr, Principal: r.Principal, Changed: &r.Changed}
}

// DryRun tells whether the caller only asks whether the action would work. An
// action need not look: it does all its checks and writes as ever, the store
// rolls back and returns cloud.ErrDryRun, and the Handler answers
// DryRunOperation. It matters only for effects outside the store.
func DryRun(ctx context.Context) bool { return cloud.CallFrom(ctx).DryRun }

// ClientToken returns the name that the caller gave the request, so that it is
// done once however often it is sent; "" for none. An action whose parameters
// do not include a ClientToken never sees one: it is refused as unknown.
func ClientToken(ctx context.Context) string { return take(FromContext(ctx).params, "ClientToken") }

// Param returns the value of a parameter, "" when it was not given.
func (r *Request) Param(name string) string { return take(r.params, name) }

// Members returns how many parameters are members of a list: InstanceId.1 is one of "InstanceId".
func (r *Request) Members(list string) (n int) {
	for i := range r.params {
		if name, ok := strings.CutPrefix(r.params[i].name, list); ok && strings.HasPrefix(name, ".") {
			n++
		}
	}
	return n
}

// Narrow reports whether a request that describes things asks for some of them,
// by ids or a filter, or for a page, and not for all.
func (r *Request) Narrow() bool {
	return slices.ContainsFunc(r.params, func(p param) bool {
		return strings.Contains(p.name, ".") || p.name == "MaxResults"
	})
}

// RequestHash returns the SHA-256, in hex, over the action and its parameters, whatever
// their order: equal requests have equal hashes. ClientToken, DryRun and all
// that belongs to the signature are left out, so that a retry equals its
// first try. The hash includes the user or role, so that nobody can replay another's token.
func RequestHash(ctx context.Context) string {
	r := FromContext(ctx)
	b := append(make([]byte, 0, 1024), r.Action...)
	switch p := r.Principal; {
	case p != nil && p.Type == cloud.FederatedUser:
		b = append(b, " "+p.ID+":"+p.Session.Name...)
	case p != nil && p.ID != "": // a role's sessions share tokens, because an SDK may renew one between two tries
		b = append(b, " "+p.ID...)
	}
	for _, p := range r.params {
		if p.name == "ClientToken" || p.name == "DryRun" {
			continue
		}
		b = append(b, 0)
		b = append(b, p.name...)
		b = append(b, 0)
		b = append(b, p.value...)
	}
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:])
}

// protocolParams are the parameters that belong to the protocol, not to an action.
var protocolParams = []string{
	"Action", "Version",
	"AWSAccessKeyId", "Signature", "SignatureMethod", "SignatureVersion", "Timestamp", "Expires", "SecurityToken",
}

func isProtocolParam(name string) bool {
	return slices.Contains(protocolParams, name) || len(name) > 6 && strings.EqualFold(name[:6], "X-Amz-")
}

// take returns the value of the named parameter, "" when it was not given.
func take(ps []param, name string) string {
	for i := range ps {
		if ps[i].name == name {
			return ps[i].value
		}
	}
	return ""
}
