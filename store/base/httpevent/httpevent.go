// Package httpevent has what function URLs and load balancers share of the JSON in which a Lambda function gets an
// HTTP request, and returns its response.
package httpevent

import (
	"encoding/base64"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"net/http"
	"strconv"
	"strings"
	"unicode/utf8"

	"golang.org/x/net/http/httpguts"
)

// Marshal returns the JSON of an event. It replaces the bytes of headers and queries that are not UTF-8.
func Marshal(event any) []byte {
	text, _ := json.Marshal(event, jsontext.AllowInvalidUTF8(true), json.Deterministic(true)) // of texts and numbers
	return text
}

// EncodeBody returns a request's body as an event has it. Text that JSON cannot carry unchanged is encoded too.
func EncodeBody(body []byte, contentType, contentEncoding string) (text string, isBase64 bool) {
	media, _, _ := strings.Cut(strings.ToLower(contentType), ";")
	media = strings.TrimSpace(media)
	isText := strings.HasPrefix(media, "text/") || media == "application/json" || media == "application/javascript" ||
		media == "application/xml"
	if len(body) == 0 || isText && contentEncoding == "" && utf8.Valid(body) {
		return string(body), false
	}
	return base64.StdEncoding.EncodeToString(body), true
}

// A Text is a JSON string, or the source of another value: functions put numbers and booleans into headers.
type Text string

// UnmarshalJSON implements json.Unmarshaler.
func (t *Text) UnmarshalJSON(source []byte) error {
	switch jsontext.Value(source).Kind() {
	case '"':
		return json.Unmarshal(source, (*string)(t), jsontext.AllowInvalidUTF8(true))
	case 'n':
		*t = ""
	default:
		*t = Text(source)
	}
	return nil
}

// A Response is a function's description of an HTTP response.
type Response struct {
	StatusCode        Text              `json:"statusCode"`
	StatusDescription Text              `json:"statusDescription"` // for a load balancer
	Headers           map[string]Text   `json:"headers"`
	MultiValueHeaders map[string][]Text `json:"multiValueHeaders"` // for a load balancer
	Cookies           []Text            `json:"cookies"`           // for a URL
	Body              Text              `json:"body"`
	IsBase64Encoded   bool              `json:"isBase64Encoded"`
}

// Parse reads a function's result.
func Parse(result []byte, into any) error {
	return json.Unmarshal(result, into, jsontext.AllowInvalidUTF8(true), jsontext.AllowDuplicateNames(true))
}

// maxHeader limits the names and values of a response's header, in bytes. It is that of AWS's load balancers.
const maxHeader = 32 << 10

var (
	errStatus = errors.New("the status code is not from 200 to 599")
	errHeader = errors.New("the header is invalid or too large")
)

// Decode validates r. The header has Headers, or else MultiValueHeaders, without the fields that concern a connection.
func (r *Response) Decode(multiValue bool) (status int, h http.Header, body []byte, err error) {
	if status, _ = strconv.Atoi(string(r.StatusCode)); status < 200 || status > 599 {
		return 0, nil, nil, errStatus
	}
	h, size, valid := http.Header{}, 0, true
	add := func(name string, value Text) {
		size += len(name) + len(value) + len(": \r\n")
		valid = valid && size <= maxHeader && httpguts.ValidHeaderFieldName(name) &&
			httpguts.ValidHeaderFieldValue(string(value))
		if valid {
			h.Add(name, string(value))
		}
	}
	if multiValue {
		for name, values := range r.MultiValueHeaders {
			for _, value := range values {
				add(name, value)
			}
		}
	} else {
		for name, value := range r.Headers {
			add(name, value)
		}
	}
	for _, cookie := range r.Cookies {
		add("Set-Cookie", cookie)
	}
	if !valid {
		return 0, nil, nil, errHeader
	}
	for _, name := range [...]string{
		"Connection", "Content-Length", "Keep-Alive", "Proxy-Connection", "Te", "Trailer", "Transfer-Encoding", "Upgrade",
	} {
		delete(h, name)
	}
	if r.IsBase64Encoded {
		body, err = base64.StdEncoding.DecodeString(string(r.Body))
		return status, h, body, err
	}
	return status, h, []byte(r.Body), nil
}
