package page

import (
	"context"
	"net"

	"eucad/api/admin"
)

// AdminContext returns the context for a call of the admin API, which names the operator in the audit trail.
func (r *Request) AdminContext() context.Context {
	caller := admin.ConsoleCaller{Session: r.Session.ID, Address: r.remoteHost(), UserAgent: r.UserAgent(),
		Person: r.Session.Person}
	return admin.FromConsole(r.Context(), caller)
}

func (r *Request) remoteHost() string {
	address, _, err := net.SplitHostPort(r.RemoteAddr)
	if err != nil {
		return r.RemoteAddr
	}
	return address
}
