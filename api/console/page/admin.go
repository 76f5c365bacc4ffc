package page

import (
	"context"
	"net"

	"eucad/api/admin"
)

// AdminContext returns the context for a call of the admin API, which names the operator in the audit trail.
func (r *Request) AdminContext() context.Context {
	address, _, err := net.SplitHostPort(r.RemoteAddr)
	if err != nil {
		address = r.RemoteAddr
	}
	caller := admin.ConsoleCaller{Session: r.Session.ID, Address: address, UserAgent: r.UserAgent(),
		Person: r.Session.Person}
	return admin.FromConsole(r.Context(), caller)
}
