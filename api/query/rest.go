package query

import (
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"strconv"

	"eucad/store/cloud"
)

// A RESTService is an API of AWS's REST-JSON protocol: method and path name the operation.
type RESTService struct {
	Name string // that its clients sign with, such as "ebs"

	Operations []string // the names that Find returns

	// Find returns the operation that a request asks for, and its name: "" for none.
	Find func(r *http.Request) (name string, do func(ctx context.Context, body []byte) (*RESTAnswer, error))
}

// A RESTAnswer is what an operation of a RESTService answers: a document or bytes.
type RESTAnswer struct {
	Status int
	Header http.Header
	JSON   any
	Bytes  []byte // when JSON is nil
}

// restService returns the service that a request is signed for, nil if it is none of these.
func (h *Handler) restService(r *http.Request) *RESTService {
	if len(h.REST) == 0 || r.URL.Path == "/" {
		return nil
	}
	name := serviceOf(r)
	for _, s := range h.REST {
		if s.Name == name {
			return s
		}
	}
	return nil
}

// serveREST answers a call of a RESTService.
func (h *Handler) serveREST(w http.ResponseWriter, r *http.Request, req *Request, s *RESTService) {
	a, err := h.doREST(w, r, req, s)
	if err == nil && a.JSON != nil {
		a.Bytes, err = json.Marshal(a.JSON)
	}
	head := w.Header()
	if err != nil {
		f := h.faultOf(req, err)
		req.Code, req.Refusal = f.Code, Refusal(f)
		a = &RESTAnswer{Status: statusOf(f.Code), Bytes: jsonError(f.Code, f.Msg)}
		head.Set("X-Amzn-Errortype", f.Code)
	}
	head.Set("Content-Type", "application/json")
	maps.Copy(head, a.Header)
	head.Set("X-Amzn-Requestid", req.ID)
	head.Set("Content-Length", strconv.Itoa(len(a.Bytes)))
	w.WriteHeader(a.Status)
	w.Write(a.Bytes)
}

func (h *Handler) doREST(w http.ResponseWriter, r *http.Request, req *Request, s *RESTService) (*RESTAnswer, error) {
	var body []byte
	who, err := h.signer(w, r, func(b []byte) error { body = b; return nil })
	if err != nil {
		return nil, authFault(AWSQuery, err)
	}
	ctx, err := h.identify(r, req, who)
	if err != nil {
		return nil, err
	}
	name, do := s.Find(r)
	if name == "" {
		return nil, cloud.Faultf("ValidationException", "%s %s is not supported by this cloud.",
			r.Method, cloud.Clip(r.URL.Path))
	}
	req.Action, req.Known = name, true
	ctx = withRequest(ctx, req, false)
	if h.Admit != nil {
		if err := h.Admit(ctx, req); err != nil {
			return nil, err
		}
	}
	return call(func() (*RESTAnswer, error) {
		if err := authorize(ctx, r); err != nil {
			return nil, err
		}
		return do(ctx, body)
	})
}
