package listen

import (
	"net/http"
	"strings"

	"eucad/api/protocol"
	"eucad/net/stale"
)

// refuseStale answers a browser in plain text, and any other client with the retryable error of its service.
func refuseStale(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Retry-After", "1")
	if strings.HasPrefix(r.Header.Get("Accept"), "text/html") {
		http.Error(w, stale.Message, http.StatusServiceUnavailable)
		return
	}
	protocol.Unavailable(w, r, stale.Message)
}
