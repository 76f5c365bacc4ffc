package page

import (
	"fmt"
	"net/http"
	"reflect"

	lambda "eucad/api/lambda/wire"
	"eucad/api/protocol"
	"eucad/api/query"
	"eucad/api/service"
)

// Call runs the action whose input is in, such as a *wire.DescribeVolumesInput, as the session's user. The output is
// never nil, and is read-only. The API's errors are returned as a *cloud.Fault.
func (r *Request) Call[Out any](in any) (*Out, error) {
	out := new(Out)
	return out, r.call(in, out)
}

// Exec is Call for an action whose output is not needed.
func (r *Request) Exec(in any) error { return r.call(in, nil) }

// call fills out, which may be nil.
func (r *Request) call(in, out any) error {
	if r.submission != nil && r.submission.invalid != nil {
		return r.submission.invalid
	}
	m, action := actionOf(in)
	if m == nil {
		return fmt.Errorf("no API of the console takes a %T", in)
	}
	answer, err := r.request(m, action, in)
	switch invoked, isInvoke := out.(*lambda.InvokeOutput); {
	case err != nil || out == nil:
		return err
	case isInvoke: // its body is the function's own
		invoked.Payload, invoked.LogResult = answer.body.Bytes(), service.Optional(answer.header.Get("X-Amz-Log-Result"))
		invoked.FunctionError = service.Optional(answer.header.Get("X-Amz-Function-Error"))
		return nil
	case answer.output == nil:
		return protocol.DecodeJSON(answer.body.Bytes(), out)
	}
	return copyOutput(out, answer.output)
}

// request sends in by the API's own protocol.
func (r *Request) request(m *protocol.Model, action string, in any) (*recorder, error) {
	call := &http.Request{Header: http.Header{}}
	var body []byte
	switch m.Protocol {
	case "rest-json":
		call.Method, call.URL, call.Header, body = m.EncodeRESTJSON(in)
	case "rest-xml":
		call.Method, call.URL, body = m.EncodeRESTXML(in)
	case "json":
		return r.post(m.Name, protocol.EncodeJSON(in),
			http.Header{"Content-Type": {m.JSONType()}, "X-Amz-Target": {m.Target + "." + action}})
	default:
		form := protocol.Internal("", m, action, in).Form.Add("Action", action).Add("Version", m.Version)
		return r.post(m.Name, form.Encode(), http.Header{"Content-Type": {"application/x-www-form-urlencoded"}})
	}
	return r.exchange(m.Name, call, body)
}

// copyOutput sets *out to what an XML API has handed over without encoding it.
func copyOutput(out, received any) error {
	if p := reflect.ValueOf(out).Elem(); p.Kind() == reflect.Interface && reflect.TypeOf(received).Implements(p.Type()) {
		p.Set(reflect.ValueOf(received)) // a cheaper form than the wire type, such as a summary.Answer
		return nil
	}
	if lazy, ok := received.(query.Lazy); ok {
		received = lazy.Wire()
	}
	if reflect.TypeOf(received) != reflect.TypeOf(out) {
		return fmt.Errorf("the output is a %T, not a %T", received, out)
	}
	reflect.ValueOf(out).Elem().Set(reflect.ValueOf(received).Elem())
	return nil
}
