// Package protocol has the codecs of AWS's protocols. It knows neither callers nor the store.
//
// An Exchange finds the API and the action of an HTTP request, decodes the action's input, and writes its output or
// its error. Inputs and outputs are the structs that scripts/genwire generates. EC2's bring their own decoders and
// encoders. All others are read by reflection, and their tags carry AWS's model; see Field.
package protocol

import (
	"cmp"
	"crypto/rand"
	"encoding/hex"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"eucad/api/query"
	"eucad/store/cloud"
)

// An Exchange is one request and its response.
type Exchange struct {
	ID      string
	Model   *Model
	Action  string // as the client names it; for a Query API, known only after SetBody
	Version string

	Form query.Form // of a Query API
	Body []byte

	// SkipUnknown accepts the members of a JSON body that the model lacks.
	SkipUnknown bool

	codec  codec
	http   *http.Request
	served []*Model
	route  *Route
	asJSON bool // the form had ContentType=JSON
}

// A codec is a protocol.
type codec interface {
	decode(x *Exchange, in any) error
	respond(x *Exchange, w http.ResponseWriter, out any)
	fail(x *Exchange, w http.ResponseWriter, f *cloud.Fault)
	unknownAction(x *Exchange) error
}

// jsonOperation returns the service and the action in X-Amz-Target.
func jsonOperation(r *http.Request) (target, action string) {
	header := r.Header.Get("X-Amz-Target")
	if target, action, ok := strings.CutLast(header, "."); ok {
		return withoutNamespace(target), action
	}
	return header, ""
}

// withoutNamespace removes what botocore puts before CloudTrail's target, and what the SDK for Go omits.
func withoutNamespace(target string) string { return target[strings.LastIndex(target, ".")+1:] }

// Open routes a request by its head. The first of the served APIs must be a Query API, and gets requests that name
// none. With an error, the Exchange is still fit to send it.
func Open(id string, r *http.Request, served []*Model) (*Exchange, error) {
	x := &Exchange{ID: id, Model: served[0], codec: queryCodec{}, http: r, served: served}
	target, action := jsonOperation(r)
	cborTarget, cborAction := cborOperation(r)
	name := serviceOf(r)
	for _, m := range served {
		switch {
		case m.Target == cborTarget && m.Speaks("cbor"):
			x.Model, x.Action, x.codec = m, cborAction, cborCodec{}
			return x, nil
		case m.Protocol == "json" && withoutNamespace(m.Target) == target:
			x.Model, x.Action, x.codec = m, action, jsonCodec{}
			return x, nil
		case m.Protocol == "rest-json" && m.Name == name && r.URL.Path != "/":
			x.Model, x.codec = m, restCodec{}
			x.findRoute()
			return x, nil
		case m.Protocol == "rest-xml" && m.Name == name && m.Routes != nil: // S3 has none, and routes for itself
			x.Model, x.Version, x.codec = m, m.Version, restXMLCodec{}
			x.findRoute()
			return x, nil
		case m.isQuery() && m.Name == name:
			x.Model = m
		}
	}
	if x.Model.Name != name {
		if other, ok := foreign(r); ok {
			x.Model = other.model()
			if other.protocol != protocolQuery {
				x.codec = other
				return x, cloud.Faultf("UnsupportedOperation", "the service is not served")
			}
		}
	}
	if r.Method != http.MethodGet && r.Method != http.MethodPost {
		return x, cloud.Faultf("InvalidRequest", "The HTTP method must be GET or POST, not %s.", cloud.Clip(r.Method))
	}
	return x, x.addForm(r.URL.RawQuery)
}

// Internal returns the Exchange of a call within this process. The input is encoded as a client would, so that the
// action gets a copy of it that has passed the same checks.
func Internal(id string, m *Model, action string, in any) *Exchange {
	x := &Exchange{ID: id, Model: m, Action: action, Version: m.Version}
	if m.isEC2() || m.Protocol == "query" {
		x.codec, x.Form = queryCodec{}, encodeForm(in)
	} else {
		x.codec, x.Body = jsonCodec{}, EncodeJSON(in)
	}
	return x
}

// SetBody completes the request.
func (x *Exchange) SetBody(body []byte) error {
	if x.Body = body; x.codec != (queryCodec{}) {
		return nil
	}
	if err := checkForm(x.http, body); err != nil {
		return err
	}
	return cmp.Or(x.addForm(string(body)), x.checkVersion())
}

// Decode fills an action's input.
func (x *Exchange) Decode(in any) error { return x.codec.decode(x, in) }

// Respond sends an action's output.
func (x *Exchange) Respond(w http.ResponseWriter, out any) { x.codec.respond(x, w, out) }

// Fail sends an error.
func (x *Exchange) Fail(w http.ResponseWriter, f *cloud.Fault) { x.codec.fail(x, w, f) }

// UnknownAction returns the Fault for an action that is not served.
func (x *Exchange) UnknownAction() error { return x.codec.unknownAction(x) }

// InternalFault returns the Fault that a caller gets for an internal error.
func (x *Exchange) InternalFault() *cloud.Fault {
	f := &cloud.Fault{Code: "InternalFailure",
		Msg: "An internal error has occurred. Give the operator this request ID: " + x.ID}
	if x.codec == (queryCodec{}) {
		f.Code = "InternalError"
	}
	return f
}

func (x *Exchange) isServed() bool { return x.http == nil || slices.Contains(x.served, x.Model) }

func (x *Exchange) send(w http.ResponseWriter, status int, contentType string, body []byte) {
	head := w.Header()
	head["Content-Type"] = []string{contentType}
	head["X-Amzn-Requestid"] = []string{x.ID}
	if len(body) <= oneWrite || x.route != nil {
		head["Content-Length"] = []string{strconv.Itoa(len(body))}
	}
	w.WriteHeader(status)
	w.Write(body) // an error means that the client has gone
}

// NewID returns a random UUID, version 4.
func NewID() string {
	var u [16]byte
	rand.Read(u[:])
	u[6], u[8] = u[6]&0x0f|0x40, u[8]&0x3f|0x80
	var b [36]byte
	hex.Encode(b[:8], u[:4])
	hex.Encode(b[9:13], u[4:6])
	hex.Encode(b[14:18], u[6:8])
	hex.Encode(b[19:23], u[8:10])
	hex.Encode(b[24:], u[10:])
	b[8], b[13], b[18], b[23] = '-', '-', '-', '-'
	return string(b[:])
}
