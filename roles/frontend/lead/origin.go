package lead

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"strconv"
	"strings"
)

// Headers on a link. No client can set or see them.
const (
	// connectionHeader has the client's Connection, which a signature may cover, but which must not close the link.
	connectionHeader = "Eucad-Connection"

	originHeader  = "Eucad-Origin"  // of a request; see origin
	verdictHeader = "Eucad-Verdict" // of a response; see guard.Verdict
	refusedHeader = "Eucad-Refused" // of a response: the call was not started, and may be sent again
)

// An origin is what only the standby knows about a call.
type origin struct {
	service service
	source  string // the client's address and port

	tlsVersion, cipherSuite uint16 // zero for plain HTTP

	// streamed says that the standby sends the body only after a 100 Continue, so that a refused call loses none of it.
	streamed bool

	caBundle string // see admin.Standby
}

func (o origin) String() string {
	return fmt.Sprintf("%s %s %d %d %t %+q", o.service, o.source, o.tlsVersion, o.cipherSuite, o.streamed, o.caBundle)
}

func parseOrigin(text string) (origin, error) {
	f := strings.SplitN(text, " ", 6)
	if len(f) == 6 {
		version, err1 := strconv.ParseUint(f[2], 10, 16)
		suite, err2 := strconv.ParseUint(f[3], 10, 16)
		bundle, err3 := strconv.Unquote(f[5])
		if err1 == nil && err2 == nil && err3 == nil {
			return origin{service(f[0]), f[1], uint16(version), uint16(suite), f[4] == "true", bundle}, nil
		}
	}
	return origin{}, fmt.Errorf("malformed %s header %.200q", originHeader, text)
}

func originOf(s service, r *http.Request) origin {
	o := origin{service: s, source: r.RemoteAddr}
	if s == adminService {
		o.source = "@" // a client may bind its Unix socket to any name
	}
	if r.TLS != nil {
		o.tlsVersion, o.cipherSuite = r.TLS.Version, r.TLS.CipherSuite
	}
	return o
}

// apply makes r look as it did on the standby, for policy conditions, throttling and the audit trail.
func (o origin) apply(r *http.Request) {
	if values := r.Header[connectionHeader]; values != nil {
		r.Header["Connection"] = values
	}
	delete(r.Header, connectionHeader)
	delete(r.Header, originHeader)
	if r.RemoteAddr, r.TLS = o.source, nil; o.tlsVersion != 0 {
		r.TLS = &tls.ConnectionState{HandshakeComplete: true, Version: o.tlsVersion, CipherSuite: o.cipherSuite}
	}
}
