package protocol

import (
	"cmp"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"eucad/store/cloud"
)

// restCodec is AWS's REST-JSON protocol: the method and the path name the action.
type restCodec struct{}

func segments(path string) []string { return strings.Split(strings.Trim(path, "/"), "/") }

// pathSegments splits the request's path. In REST-JSON, an escaped slash is part of its segment, which may be an ARN.
func (x *Exchange) pathSegments() []string {
	if x.Model.Protocol != "rest-json" {
		return segments(x.http.URL.Path)
	}
	all := segments(x.http.URL.EscapedPath())
	for i := range all {
		all[i], _ = url.PathUnescape(all[i])
	}
	return all
}

func (x *Exchange) findRoute() {
	for i, r := range x.Model.Routes {
		path, parameter, specific := strings.Cut(r.Path, "?")
		if r.Method != x.http.Method || !slices.EqualFunc(segments(path), x.pathSegments(),
			func(want, got string) bool { return want == got || strings.HasPrefix(want, "{") }) {
			continue
		}
		if name, value, _ := strings.Cut(parameter, "="); specific && x.http.URL.Query().Get(name) != value {
			continue
		}
		if x.route, x.Action = &x.Model.Routes[i], r.Action; specific {
			return
		}
	}
}

// decodeHead fills the members of an input that the body's document does not hold, and returns that document.
func (x *Exchange) decodeHead(in any, code string) ([]byte, error) {
	v, params, body := reflect.ValueOf(in).Elem(), x.http.URL.Query(), x.Body
	for i, f := range fieldsOf(v.Type()) {
		var value string
		switch f.in {
		case "payload":
			v.Field(i).SetBytes(body)
			body = nil
		case "uri":
			value = x.pathSegments()[slices.Index(segments(x.route.Path), "{"+f.name+"}")]
		case "querystring":
			if list, ok := v.Field(i).Addr().Interface().(*[]string); ok {
				*list = params[f.name]
				continue
			}
			value = params.Get(f.name)
		case "header":
			value = x.http.Header.Get(f.name)
		}
		if value == "" {
			continue
		}
		if member := allocate(v.Field(i)); member.Kind() == reflect.String {
			member.SetString(value)
		} else if n, err := strconv.ParseInt(value, 10, 64); err != nil || !assignNumber(member, float64(n)) {
			return nil, cloud.Faultf(code, "%s must be an integer, not '%s'.", f.name, cloud.Clip(value))
		}
	}
	return body, nil
}

func (restCodec) decode(x *Exchange, in any) error {
	body, err := x.decodeHead(in, "ValidationException")
	if err != nil || len(body) == 0 {
		return err
	}
	if err := decodeJSON(body, in, x.SkipUnknown); err != nil {
		return cloud.Faultf("ValidationException", "The request body is not valid JSON for %s: %v", x.Action, err)
	}
	return nil
}

// moveHeaders moves the members of an output that are headers to the response, and returns its raw payload, if any.
func moveHeaders(w http.ResponseWriter, out any) (payload []byte) {
	v := reflect.ValueOf(out).Elem()
	for i, f := range fieldsOf(v.Type()) {
		if member := v.Field(i); f.in == "payload" {
			if payload = member.Bytes(); payload == nil {
				payload = []byte{}
			}
		} else if f.in == "header" && !member.IsNil() {
			w.Header().Set(f.name, text(member.Elem()))
			member.SetZero()
		}
	}
	return payload
}

func (restCodec) respond(x *Exchange, w http.ResponseWriter, out any) {
	status := cmp.Or(takeStatus(out), x.route.Status)
	switch payload := moveHeaders(w, out); {
	case payload == nil:
		x.send(w, status, "application/json", EncodeJSON(out))
	case x.Model.isLambda():
		x.send(w, status, "application/json", payload)
	default:
		x.send(w, status, "application/octet-stream", payload)
	}
}

// takeStatus clears the member of an output that is the HTTP status, and returns its value or 0.
func takeStatus(out any) (status int) {
	v := reflect.ValueOf(out).Elem()
	for i, f := range fieldsOf(v.Type()) {
		if member := v.Field(i); f.in == "statusCode" && !member.IsNil() {
			status = int(member.Elem().Int())
			member.SetZero()
		}
	}
	return status
}

func (restCodec) fail(x *Exchange, w http.ResponseWriter, f *cloud.Fault) {
	w.Header().Set("X-Amzn-Errortype", f.Code)
	e, body := x.Model.describe(f.Code), jsonError(f.Code, f.Msg)
	if x.Model.isLambda() {
		blamed := "User"
		if e.Status >= http.StatusInternalServerError {
			blamed = "Service"
		}
		body = EncodeJSON(map[string]string{"__type": f.Code, "Type": blamed, e.MessageKey: f.Msg})
	}
	x.send(w, e.Status, "application/json", body)
}

func (restCodec) unknownAction(x *Exchange) error {
	return cloud.Faultf("ValidationException", "%s %s is not supported by this cloud.", x.http.Method,
		cloud.Clip(x.http.URL.Path))
}

// EncodeRESTJSON returns the request that a client sends for an input.
func (m *Model) EncodeRESTJSON(in any) (method string, target *url.URL, header http.Header, body []byte) {
	document, header := reflect.New(reflect.TypeOf(in).Elem()), http.Header{}
	v := document.Elem()
	v.Set(reflect.ValueOf(in).Elem())
	route := m.Routes[slices.IndexFunc(m.Routes, func(r Route) bool { return r.Action+"Input" == v.Type().Name() })]
	path, fixed, _ := strings.Cut(route.Path, "?")
	params, _ := url.ParseQuery(fixed)
	for i, f := range fieldsOf(v.Type()) {
		switch member := v.Field(i); {
		case f.in == "" || member.IsNil():
			continue
		case f.in == "uri": // an empty segment would select another action
			path = strings.Replace(path, "{"+f.name+"}", url.QueryEscape(cmp.Or(text(member.Elem()), "-")), 1)
		case f.in == "payload":
			body = member.Bytes()
		case f.in == "header":
			header.Set(f.name, text(member.Elem()))
		case member.Kind() == reflect.Slice:
			params[f.name] = slices.Sorted(slices.Values(member.Interface().([]string)))
		default:
			params.Set(f.name, text(member.Elem()))
		}
		v.Field(i).SetZero()
	}
	if !v.IsZero() {
		body = EncodeJSON(document.Interface())
	}
	target, _ = url.Parse(strings.ReplaceAll(strings.TrimSuffix(path+"?"+params.Encode(), "?"), "+", "%20"))
	return route.Method, target, header, body
}
