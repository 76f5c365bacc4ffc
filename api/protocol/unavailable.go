package protocol

import (
	"net/http"

	"eucad/store/cloud"
)

// Unavailable answers a request that no Handler can serve now with AWS's retryable error, in the format of the
// request's protocol. It does not read the body, so it takes an unsigned form for EC2's.
func Unavailable(w http.ResponseWriter, r *http.Request, message string) {
	other, ok := foreign(r)
	x := &Exchange{ID: NewID(), Model: other.model(), http: r}
	if ok {
		other.send(x, w, http.StatusServiceUnavailable, "ServiceUnavailable", message)
		return
	}
	x.send(w, http.StatusServiceUnavailable, "text/xml;charset=UTF-8",
		x.appendEC2Error(nil, &cloud.Fault{Code: "Unavailable", Msg: message}))
}
