package service

import (
	"errors"
	"io"
	"net/http"

	"eucad/api/query"
	"eucad/api/sigv4"
	"eucad/store/cloud"
)

const (
	maxSmall  = 1 << 16 // bytes of a body whose sender need not be known
	maxUnseen = 1 << 26 // bytes of all larger bodies whose signature is not seen yet
)

// signer reads the body of a request, unless its head is refused already, hands it
// to look, and tells who signed it all. A refusal of either is as Look and Verify
// have it.
func (h *Handler) signer(w http.ResponseWriter, r *http.Request, look func(body []byte) error) (
	who sigv4.Identity, err error,
) {
	named := true
	if h.Look != nil {
		if named, err = h.Look(r); err != nil {
			w.Header().Set("Connection", "close") // else the server would read the body, for the next request
			return who, err
		}
	}
	held, err := h.hold(r, named)
	if err != nil {
		w.Header().Set("Connection", "close")
		return who, err
	}
	defer h.unseen.Add(-held)
	body, err := readBody(w, r)
	if err != nil {
		return who, err
	}
	if err := look(body); err != nil {
		return who, err
	}
	return h.Verify(r, body)
}

// hold makes room for the body of a request whose signature is not seen yet, and
// returns how much. Small ones are bounded by the number of connections.
func (h *Handler) hold(r *http.Request, named bool) (int64, error) {
	switch {
	case r.ContentLength >= 0 && r.ContentLength <= maxSmall:
		return 0, nil
	case r.ContentLength > query.MaxBody:
		return 0, cloud.Faultf("InvalidRequest", "The request is larger than %d bytes.", query.MaxBody)
	case !named:
		return 0, cloud.Faultf("InvalidRequest", "The request is larger than %d bytes and has no signature in its headers.",
			maxSmall)
	case h.unseen.Add(query.MaxBody) > maxUnseen:
		h.unseen.Add(-query.MaxBody)
		return 0, cloud.Faultf("Unavailable", "Too many concurrent large requests. Try again.")
	}
	return query.MaxBody, nil
}

// readBody returns the body of a request.
func readBody(w http.ResponseWriter, r *http.Request) ([]byte, error) {
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, query.MaxBody))
	if err != nil {
		if _, tooBig := errors.AsType[*http.MaxBytesError](err); tooBig {
			return nil, cloud.Faultf("InvalidRequest", "The request is larger than %d bytes.", query.MaxBody)
		}
		return nil, cloud.Faultf("InvalidRequest", "The request ended before its body was complete.")
	}
	return body, nil
}
