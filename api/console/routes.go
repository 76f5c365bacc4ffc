package console

import (
	"net/http"

	"eucad/api/console/keypair"
	"eucad/api/console/page"
	"eucad/api/console/stream"
	"eucad/api/console/tag"
)

// register is the only list of the packages of pages.
func register(m *page.Mux, o Options) {
	tenant := m.Tenant()

	// Compute.
	keypair.Register(tenant)
	stream.Register(tenant, o.Streams)
	tag.Register(tenant)

	// Storage.

	// Network.

	// Account.

	// Operator.

	// Login.

	tenant.Handle("GET /{$}", func(w http.ResponseWriter, r *page.Request) error {
		http.Redirect(w, r.Request, "/instances", http.StatusSeeOther)
		return nil
	})
	tenant.Handle("/", func(http.ResponseWriter, *page.Request) error { return page.ErrNotFound })
}
