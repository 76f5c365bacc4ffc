package query

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"strconv"
	"strings"

	"eucad/store/cloud"
)

// A JSONService is an API of AWS's JSON protocol, version 1.1: a header names the
// operation, and request and answer are JSON.
type JSONService struct {
	Name       string // that its clients sign with, such as "servicequotas"
	Target     string // before the operation in X-Amz-Target: "ServiceQuotasV20190624"
	Operations map[string]Operation
}

// An Operation serves one operation of a JSONService.
type Operation func(ctx context.Context, body []byte) (any, error)

// JSON makes an Operation of a function that takes and returns structs. Members
// that In does not have are ignored, as AWS does.
func JSON[In, Out any](do func(context.Context, *In) (*Out, error)) Operation {
	return func(ctx context.Context, body []byte) (any, error) {
		in := new(In)
		if err := json.Unmarshal(body, in); err != nil {
			return nil, cloud.Faultf("SerializationException", "The request body is not valid JSON for this operation: %v",
				err)
		}
		if err := authorize(ctx, in); err != nil {
			return nil, err
		}
		return do(ctx, in)
	}
}

// Note adds a member of a JSON request, or a list of them, to what Plain returns. Nothing else of
// such a request reaches the audit trail.
func (r *Request) Note(member string, values ...string) {
	for i, v := range values {
		name := member
		if len(values) > 1 {
			name += "." + strconv.Itoa(i+1)
		}
		r.params = append(r.params, param{name: name, value: v})
	}
}

const mimeJSON = "application/x-amz-json-1.1"

// jsonService returns the service that a request is for, nil if it is none of
// these, and the operation that it names.
func (h *Handler) jsonService(r *http.Request) (*JSONService, string) {
	target, operation, ok := strings.Cut(r.Header.Get("X-Amz-Target"), ".")
	for _, s := range h.JSON {
		if ok && s.Target == target {
			return s, operation
		}
	}
	return nil, ""
}

// serveJSON answers a call of a JSONService.
func (h *Handler) serveJSON(w http.ResponseWriter, r *http.Request, req *Request, s *JSONService) {
	out, err := h.doJSON(w, r, req, s)
	var body []byte
	if err == nil {
		body, err = json.Marshal(out)
	}
	status := http.StatusOK
	if err != nil {
		f := h.faultOf(req, err)
		req.Code, req.Refusal = f.Code, Refusal(f)
		status, body = statusOf(f.Code), jsonError(f.Code, f.Msg)
	}
	w.Header().Set("Content-Type", mimeJSON)
	w.Header().Set("X-Amzn-Requestid", req.ID)
	w.WriteHeader(status)
	w.Write(body)
}

// faultOf returns what a caller is told of an error; the log has what callers must not see.
func (h *Handler) faultOf(req *Request, err error) *cloud.Fault {
	if f, ok := errors.AsType[*cloud.Fault](err); ok {
		return f
	}
	h.log().Error("call failed", "req", req.ID, "account", req.Account, "action", req.Action, "err", err)
	return &cloud.Fault{Code: "InternalFailure",
		Msg: "An internal error has occurred. Give the operator this request ID: " + req.ID}
}

func (h *Handler) doJSON(w http.ResponseWriter, r *http.Request, req *Request, s *JSONService) (any, error) {
	var body []byte
	who, err := h.signer(w, r, func(b []byte) error { body = b; return nil })
	if err != nil {
		return nil, authFault(AWSQuery, err)
	}
	ctx, err := h.identify(r, req, who)
	if err != nil {
		return nil, err
	}
	do := s.Operations[req.Action]
	if do == nil {
		return nil, cloud.Faultf("UnknownOperationException", "The operation %s is not supported by this cloud.",
			cloud.Clip(req.Action))
	}
	ctx = withRequest(ctx, req, false)
	if h.Admit != nil {
		if err := h.Admit(ctx, req); err != nil {
			return nil, err
		}
	}
	return call(func() (any, error) { return do(ctx, body) })
}
