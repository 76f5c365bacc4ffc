package protocol

import (
	"fmt"
	"net/http"
	"reflect"
	"runtime"
	"strconv"
	"sync"

	"eucad/api/query"
	"eucad/store/cloud"
)

const xmlHead = `<?xml version="1.0" encoding="UTF-8"?>` + "\n"

// An answer is encoded into one buffer and sent with its length if it stays
// under flushSize; a larger one is sent in pieces of that size, so that a
// Describe of thousands does not hold megabytes.
const (
	flushSize = 128 << 10
	maxKept   = 2 * flushSize // a buffer that grew beyond is left to the collector

	// The server sends so much, and a head, at once. What is longer may be cut off when eucad
	// is killed, and is sent in chunks: by their end clients see that it is whole, while many
	// don't compare a Content-Length (urllib3 before 2, and so boto3 and aws).
	oneWrite = 3 << 10
)

var buffers = sync.Pool{New: func() any { return new([]byte) }}

// write sends a document made by appendTo, which may flush in between.
func (x *Exchange) write(w http.ResponseWriter, status int, appendTo func(b []byte, flush func([]byte) []byte) []byte) {
	head := w.Header()
	head["Content-Type"] = []string{"text/xml"} // Vault accepts nothing else from STS
	if x.Model.isEC2() {
		head["Content-Type"][0] = "text/xml;charset=UTF-8"
	}
	head["X-Amzn-Requestid"] = []string{x.ID}
	head["Cache-Control"] = []string{"no-cache, no-store"}
	flushed := false
	buf := buffers.Get().(*[]byte)
	b := appendTo((*buf)[:0], func(b []byte) []byte {
		if len(b) < flushSize {
			return b
		}
		if !flushed {
			flushed = true
			w.WriteHeader(status)
		}
		w.Write(x.forVersion(b)) // an error means the client has gone
		runtime.Gosched()        // others' short calls go first
		return b[:0]
	})
	if b = x.forVersion(b); !flushed {
		if len(b) <= oneWrite {
			head["Content-Length"] = []string{strconv.Itoa(len(b))}
		}
		w.WriteHeader(status)
	}
	w.Write(b)
	if cap(b) <= maxKept {
		*buf = b
		buffers.Put(buf)
	}
}

// wantsJSON reports whether a client of a Query API other than EC2 asks for JSON, as aws-iam-authenticator and
// cfn-init do.
func (x *Exchange) wantsJSON() bool {
	return !x.Model.isEC2() && (x.asJSON || x.http.Header.Get("Accept") == "application/json")
}

func (queryCodec) respond(x *Exchange, w http.ResponseWriter, out any) {
	if r, ok := w.(query.Receiver); ok {
		r.Receive(out)
		return
	}
	if x.wantsJSON() {
		x.send(w, http.StatusOK, "application/json", fmt.Appendf(nil,
			`{"%sResponse":{"%[1]sResult":%s,"ResponseMetadata":{"RequestId":%q}}}`, x.Action, EncodeJSON(out), x.ID))
		return
	}
	x.write(w, http.StatusOK, func(b []byte, flush func([]byte) []byte) []byte {
		b = appendAll(b, xmlHead, "<", x.Action, `Response xmlns="`, x.Model.Namespace, x.version(), `/">`)
		switch out := out.(type) {
		case query.Streamer:
			b = out.StreamXML(appendAll(b, "<requestId>", x.ID, "</requestId>"), flush)
		case query.Output:
			b = out.AppendXML(appendAll(b, "<requestId>", x.ID, "</requestId>"))
		default: // the SDKs require the result element of some empty answers, such as UpdateRole's
			b = appendMembers(appendAll(b, "<", x.Action, "Result>"), reflect.ValueOf(out).Elem(), true)
			b = appendAll(b, "</", x.Action, "Result><ResponseMetadata><RequestId>", x.ID, "</RequestId></ResponseMetadata>")
		}
		return appendAll(b, "</", x.Action, "Response>")
	})
}

// version returns the version for a response's namespace. The request's may not have been checked.
func (x *Exchange) version() string {
	if x.Version != x.Model.Version && x.checkVersion() != nil {
		return x.Model.Version
	}
	return x.Version
}

func appendAll(b []byte, parts ...string) []byte {
	for _, s := range parts {
		b = append(b, s...)
	}
	return b
}

// appendMembers writes a struct. Clients require the lists of an output, even if they are empty.
func appendMembers(b []byte, v reflect.Value, isOutput bool) []byte {
	fields := fieldsOf(v.Type())
	for i := range fields {
		if member := v.Field(i); !member.IsNil() || isOutput && kindOf(member) == reflect.Slice {
			b = appendElement(b, fields[i].name, &fields[i], reflect.Indirect(member))
		}
	}
	return b
}

func appendElement(b []byte, name string, f *Field, v reflect.Value) []byte {
	kind := kindOf(v)
	switch {
	case f.flat != "":
		return appendItems(b, f.flat, f, v)
	case kind == reflect.Slice && v.Len() == 0:
		return appendAll(b, "<", name, "/>")
	}
	switch b = appendAll(b, "<", name, ">"); kind {
	case reflect.Struct:
		b = appendMembers(b, v, false)
	case reflect.Slice:
		b = appendItems(b, f.element, f, v)
	case reflect.Map:
		b = appendItems(b, "entry", f, v)
	default:
		b = query.AppendText(b, text(v))
	}
	return appendAll(b, "</", name, ">")
}

// appendItems writes an element of that name for each item of a list or a map.
func appendItems(b []byte, name string, f *Field, v reflect.Value) []byte {
	if v.Kind() == reflect.Slice {
		for i := range v.Len() {
			b = appendElement(b, name, &nested, v.Index(i))
		}
		return b
	}
	for _, key := range sortedKeys(v) {
		b = appendElement(appendAll(b, "<", name, ">"), f.keyName, &nested, key)
		b = appendAll(appendElement(b, f.valueName, &nested, v.MapIndex(key)), "</", name, ">")
	}
	return b
}

func (queryCodec) fail(x *Exchange, w http.ResponseWriter, f *cloud.Fault) {
	e := x.Model.describe(f.Code)
	status, renamed := e.Status, *f
	f, renamed.Code = &renamed, e.QueryCode
	if x.wantsJSON() {
		x.send(w, status, "application/json", fmt.Appendf(nil, `{"Error":{"Code":%q,"Message":%s,"Type":%q},"RequestId":%q}`,
			f.Code, appendQuoted(nil, f.Msg), culprit(status), x.ID))
		return
	}
	x.write(w, status, func(b []byte, _ func([]byte) []byte) []byte {
		if x.Model.isEC2() {
			return x.appendEC2Error(b, f)
		}
		return x.appendQueryError(b, f, status)
	})
}

func culprit(status int) string {
	if status >= http.StatusInternalServerError {
		return "Receiver"
	}
	return "Sender"
}

// appendEC2Error writes the document that EC2 clients take apart: no
// namespace, exactly Code and Message, and a RequestID in capitals.
func (x *Exchange) appendEC2Error(b []byte, f *cloud.Fault) []byte {
	b = query.AppendText(appendAll(b, xmlHead, "<Response><Errors><Error><Code>", f.Code, "</Code><Message>"), f.Msg)
	if f.Encoded != "" {
		b = appendAll(b, " Encoded authorization failure message: ", f.Encoded)
	}
	return appendAll(b, "</Message></Error></Errors><RequestID>", x.ID, "</RequestID></Response>")
}

func (x *Exchange) appendQueryError(b []byte, f *cloud.Fault, status int) []byte {
	b = query.AppendText(appendAll(b, xmlHead, `<ErrorResponse xmlns="`), x.Model.Namespace+x.version())
	b = appendAll(b, `/"><Error><Type>`, culprit(status), "</Type><Code>", f.Code, "</Code><Message>")
	return appendAll(query.AppendText(b, f.Msg), "</Message></Error><RequestId>", x.ID, "</RequestId></ErrorResponse>")
}
