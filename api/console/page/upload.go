package page

import (
	"io"
	"net/http"

	"eucad/api/console/ui"
)

// maxDiscard is how much of a refused upload is read. A browser that is still sending may not see the reason.
const maxDiscard = 64 << 20

// RefuseUpload answers a script's upload with an error in plain text.
func (r *Request) RefuseUpload(status int, err error) {
	io.CopyN(io.Discard, r.Body, maxDiscard)
	http.Error(r.w, ui.Failed(err).Text, status)
}
