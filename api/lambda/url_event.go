package lambda

import (
	"cmp"
	"encoding/json/jsontext"
	"errors"
	"net"
	"net/http"
	"net/url"
	"strings"

	"eucad/api/query"
	"eucad/store/base/httpevent"
)

// Requests and responses of URLs have version 2.0 of API Gateway's format.
// https://docs.aws.amazon.com/lambda/latest/dg/urls-invocation.html

const defaultRoute = "$default"

func (x *urlRequest) event(body []byte) []byte {
	r, cookies := x.r, cookiesOf(x.r)
	request := map[string]any{"accountId": cmp.Or(x.Account, "anonymous"), "apiId": x.at.id, "domainName": r.Host,
		"domainPrefix": x.at.id, "requestId": x.ID, "routeKey": defaultRoute, "stage": defaultRoute,
		"time": x.arrived.UTC().Format("02/Jan/2006:15:04:05 -0700"), "timeEpoch": x.arrived.UnixMilli(),
		"http": map[string]string{"method": r.Method, "path": x.ownPath(r.URL.Path), "protocol": r.Proto,
			"sourceIp": x.RemoteAddr, "userAgent": r.UserAgent()}}
	if x.Account != "" {
		request["authorizer"] = authorizerOf(&x.Request)
	}
	event := map[string]any{"version": "2.0", "routeKey": defaultRoute, "rawPath": x.ownPath(r.URL.EscapedPath()),
		"rawQueryString": r.URL.RawQuery, "headers": x.eventHeaders(cookies), "requestContext": request}
	if len(cookies) > 0 {
		event["cookies"] = cookies
	}
	// Go would drop a parameter with a semicolon.
	if parameters, _ := url.ParseQuery(strings.ReplaceAll(r.URL.RawQuery, ";", "%3B")); len(parameters) > 0 {
		event["queryStringParameters"] = joinValues(parameters, func(name string) string { return name })
	}
	text, isBase64 := httpevent.EncodeBody(body, r.Header.Get("Content-Type"), r.Header.Get("Content-Encoding"))
	event["isBase64Encoded"] = isBase64
	if text != "" {
		event["body"] = text
	}
	return httpevent.Marshal(event)
}

// ownPath removes the address's prefix. A function's URL ends in a slash, and callers often append "/path". Clients
// drop the second slash at the start of a path, but cannot do so after a prefix.
func (x *urlRequest) ownPath(path string) string {
	path = strings.TrimPrefix(path, x.at.prefix)
	if x.at.prefix != "" && strings.HasPrefix(path, "//") {
		return path[1:]
	}
	return cmp.Or(path, "/")
}

func authorizerOf(signed *query.Request) map[string]any {
	arn, id := signed.Principal.Identity(signed.Account)
	return map[string]any{"iam": map[string]any{"accessKey": signed.AccessKeyID, "accountId": signed.Account,
		"callerId": id, "cognitoIdentity": nil, "principalOrgId": nil, "userArn": arn, "userId": id}}
}

func joinValues(all map[string][]string, key func(string) string) map[string]string {
	joined := make(map[string]string, len(all))
	for name, values := range all {
		joined[key(name)] = strings.Join(values, ",")
	}
	return joined
}

func (x *urlRequest) eventHeaders(cookies []string) map[string]string {
	h := joinValues(x.r.Header, strings.ToLower)
	for _, name := range []string{"connection", "cookie", "expect"} {
		delete(h, name)
	}
	if x.Account != "" { // the function could replay the request
		delete(h, "authorization")
	}
	if len(cookies) > 0 {
		h["cookie"] = strings.Join(cookies, "; ")
	}
	scheme, port := "http", "80"
	if x.r.TLS != nil {
		scheme, port = "https", "443"
	}
	_, given, _ := net.SplitHostPort(x.r.Host)
	h["host"], h["x-amzn-trace-id"] = x.r.Host, x.trace
	h["x-forwarded-for"], h["x-forwarded-proto"], h["x-forwarded-port"] = x.RemoteAddr, scheme, cmp.Or(given, port)
	return h
}

// A urlResponse is what a client of a URL gets.
type urlResponse struct {
	status int
	header http.Header
	body   []byte
}

func jsonResponse(status int, body []byte) urlResponse {
	return urlResponse{status, http.Header{"Content-Type": {"application/json"}}, body}
}

var errNotJSON = errors.New("the function's result is not JSON")

// parseResponse reads a function's result. One without a statusCode is itself the body.
func parseResponse(result []byte) (r urlResponse, err error) {
	var object struct {
		StatusCode jsontext.Value `json:"statusCode"`
	}
	var other httpevent.Text
	switch kind := jsontext.Value(result).Kind(); {
	case len(result) == 0:
		return jsonResponse(http.StatusOK, nil), nil
	case kind != '{' && httpevent.Parse(result, &other) != nil, kind == '{' && httpevent.Parse(result, &object) != nil:
		return r, errNotJSON
	case kind == '"':
		return jsonResponse(http.StatusOK, []byte(other)), nil
	case object.StatusCode == nil:
		body := jsontext.Value(result).Clone()
		err = body.Compact() // as on AWS
		return jsonResponse(http.StatusOK, body), err
	}
	var described httpevent.Response
	if err := httpevent.Parse(result, &described); err != nil {
		return r, err
	}
	r.status, r.header, r.body, err = described.Decode(false)
	if err == nil && r.header.Get("Content-Type") == "" {
		r.header.Set("Content-Type", "application/json")
	}
	return r, err
}
