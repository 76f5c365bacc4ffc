package service

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"

	"eucad/api/protocol"
	"eucad/api/query"
	"eucad/api/sigv4"
	"eucad/store/base/budget"
	"eucad/store/cloud"
)

const (
	maxSmall  = 1 << 16 // bytes of a body whose sender need not be known
	maxUnseen = 1 << 26 // bytes of all larger bodies whose signature is not seen yet

	// mostHeld is what one body counts toward maxUnseen, so that an upload of a function's code leaves room for others.
	mostHeld = maxUnseen * 3 / 4
)

// signer reads the body of a request, unless its head is refused already, and tells who signed it all. A refusal of
// either is as Look and Verify have it. The body is nil if it is not to be parsed.
func (h *Handler) signer(w http.ResponseWriter, r *http.Request, x *protocol.Exchange) (
	who sigv4.Identity, body []byte, err error,
) {
	named := true
	if h.Look != nil {
		if named, err = h.Look(r); err != nil {
			w.Header().Set("Connection", "close") // else the server would read the body, for the next request
			return who, nil, err
		}
	}
	limit := h.bodyLimit(x)
	if s := h.serviceOf(x); s.Codes.TooLarge != "" && r.ContentLength > limit {
		w.Header().Set("Connection", "close")
		return who, nil, s.fault(s.Codes.TooLarge,
			fmt.Sprintf("Request must be smaller than %d bytes for the %s operation", limit, x.Action))
	}
	held, err := h.hold(r, named, limit)
	if err != nil {
		w.Header().Set("Connection", "close")
		return who, nil, err
	}
	defer h.unseen.Add(-held)
	if body, err = readBody(w, r.Body, limit); err != nil {
		return who, nil, err
	}
	if isCompressed(r, x) && !named {
		return who, nil, cloud.Faultf("InvalidRequest", "A compressed request must have a signature in its headers.")
	}
	if who, err = h.Verify(r, body); err == nil {
		return who, body, nil
	}
	if isCompressed(r, x) { // only known callers cost the decompression
		body = nil
	}
	return sigv4.Identity{}, body, err
}

// bodyLimit is that of a whole service, because a form names its action only in the body. A path names it earlier.
func (h *Handler) bodyLimit(x *protocol.Exchange) int64 {
	if x.Model.Routes != nil {
		return h.serviceOf(x).options(x.Action).MaxBody
	}
	return max(h.serviceOf(x).maxBody, query.MaxBody)
}

func isCompressed(r *http.Request, x *protocol.Exchange) bool {
	return r.Header.Get("Content-Encoding") == "gzip" && x.Model.Routes == nil
}

// parse hands a body to x, once the budget of the request's account admits it.
func (h *Handler) parse(w http.ResponseWriter, r *http.Request, x *protocol.Exchange, body []byte) error {
	ctx := r.Context()
	err := budget.Hold(ctx, int64(len(body)))
	if err == nil && isCompressed(r, x) {
		body, err = decompress(ctx, w, body, h.bodyLimit(x))
	}
	if err == nil {
		err = budget.Admit(ctx, len(body))
	}
	if err != nil {
		return err
	}
	return x.SetBody(body)
}

func decompress(ctx context.Context, w http.ResponseWriter, body []byte, limit int64) ([]byte, error) {
	const maxRatio = 1032 // of DEFLATE
	if err := budget.Reserve(ctx, min(limit, maxRatio*int64(len(body)))); err != nil {
		return nil, err
	}
	plain, err := gzip.NewReader(bytes.NewReader(body))
	if err != nil {
		return nil, cloud.Faultf("InvalidRequest", "The body is not in the format gzip, which Content-Encoding names.")
	}
	return readBody(w, plain, limit)
}

func tooLarge(limit int64) error {
	return cloud.Faultf("InvalidRequest", "The request is larger than %d bytes.", limit)
}

// hold makes room for the body of a request whose signature is not seen yet, and
// returns how much. Small ones are bounded by the number of connections.
func (h *Handler) hold(r *http.Request, named bool, limit int64) (int64, error) {
	size := max(r.ContentLength, query.MaxBody)
	if r.ContentLength < 0 {
		size = limit
	}
	switch {
	case r.ContentLength >= 0 && r.ContentLength <= maxSmall:
		return 0, nil
	case size > limit:
		return 0, tooLarge(limit)
	case !named:
		return 0, cloud.Faultf("InvalidRequest", "The request is larger than %d bytes and has no signature in its headers.",
			maxSmall)
	}
	if size = min(size, mostHeld); h.unseen.Add(size) > maxUnseen {
		h.unseen.Add(-size)
		return 0, cloud.Faultf("Unavailable", "Too many concurrent large requests. Try again.")
	}
	return size, nil
}

// readBody returns the body of a request.
func readBody(w http.ResponseWriter, r io.ReadCloser, limit int64) ([]byte, error) {
	body, err := io.ReadAll(http.MaxBytesReader(w, r, limit))
	if err != nil {
		if _, tooBig := errors.AsType[*http.MaxBytesError](err); tooBig {
			return nil, tooLarge(limit)
		}
		return nil, cloud.Faultf("InvalidRequest", "The request ended before its body was complete.")
	}
	return body, nil
}
