package protocol

import (
	"net/http"
	"reflect"
	"strings"
	"sync"
	"time"

	"github.com/fxamacker/cbor/v2"

	"eucad/store/cloud"
)

// cborCodec is Smithy's RPC v2 CBOR protocol: the JSON protocol's documents in CBOR, and the action in the path.
type cborCodec struct{ jsonCodec }

// cborOperation returns what the path …/service/TARGET/operation/ACTION names, if r is a request in that protocol.
func cborOperation(r *http.Request) (target, action string) {
	if r.Method != http.MethodPost || r.Header.Get("Smithy-Protocol") != "rpc-v2-cbor" {
		return "", ""
	}
	_, path, _ := strings.Cut(r.URL.Path, "/service/")
	target, action, _ = strings.Cut(path, "/operation/")
	return target[strings.LastIndex(target, ".")+1:], action // the target may have a namespace
}

var cborDecoder = sync.OnceValues(cbor.DecOptions{DefaultMapType: reflect.TypeFor[map[string]any](),
	DupMapKey: cbor.DupMapKeyEnforcedAPF, IntDec: cbor.IntDecConvertSignedOrFail}.DecMode)

func decodeCBOR(body []byte, message any) error {
	mode, err := cborDecoder()
	if err != nil || len(body) == 0 {
		return err
	}
	var document any
	if err := mode.Unmarshal(body, &document); err != nil {
		return err
	}
	return assign(reflect.ValueOf(message).Elem(), document, "the body", false)
}

func (cborCodec) decode(x *Exchange, in any) error {
	if len(x.Body) > maxValues && countItems(x.Body) > maxValues {
		return tooManyValues()
	}
	return x.serializationFault("CBOR", decodeCBOR(x.Body, in))
}

// countItems returns the number of heads (RFC 8949, section 3) in CBOR. Package cbor limits only each array and map.
func countItems(data []byte) (n int) {
	const byteString, textString, firstLong, lastLong = 2, 3, 24, 27
	for ; len(data) > 0; n++ {
		major, info := data[0]>>5, data[0]&31
		data = data[1:]
		var argument uint64
		if info < firstLong {
			argument = uint64(info)
		} else if info <= lastLong {
			for range min(1<<(info-firstLong), len(data)) {
				argument, data = argument<<8|uint64(data[0]), data[1:]
			}
		}
		if major == byteString || major == textString {
			data = data[min(argument, uint64(len(data))):]
		}
	}
	return n
}

// documentOf returns a wire value as package cbor should see it: without absent members, and with tagged times.
func documentOf(v reflect.Value) any {
	switch v = reflect.Indirect(v); kindOf(v) {
	case reflect.Struct:
		members, fields := map[string]any{}, fieldsOf(v.Type())
		for i := range fields {
			if !v.Field(i).IsNil() {
				members[fields[i].name] = documentOf(v.Field(i))
			}
		}
		return members
	case reflect.Map:
		entries := make(map[string]any, v.Len())
		for entry := v.MapRange(); entry.Next(); {
			entries[entry.Key().String()] = documentOf(entry.Value())
		}
		return entries
	case reflect.Slice:
		items := make([]any, v.Len())
		for i := range items {
			items[i] = documentOf(v.Index(i))
		}
		return items
	}
	switch scalar := v.Interface().(type) {
	case time.Time:
		return cbor.Tag{Number: 1, Content: epochSeconds(scalar)}
	case string:
		return strings.ToValidUTF8(scalar, "\uFFFD")
	default:
		return scalar
	}
}

func encodeCBOR(message any) []byte {
	b, _ := cbor.Marshal(documentOf(reflect.ValueOf(message))) // documents have only types that CBOR has too
	return b
}

func (x *Exchange) sendCBOR(w http.ResponseWriter, status int, message any) {
	w.Header().Set("Smithy-Protocol", "rpc-v2-cbor")
	x.send(w, status, "application/cbor", encodeCBOR(message))
}

func (cborCodec) respond(x *Exchange, w http.ResponseWriter, out any) {
	x.sendCBOR(w, http.StatusOK, out)
}

func (cborCodec) fail(x *Exchange, w http.ResponseWriter, f *cloud.Fault) {
	x.sendCBOR(w, x.Model.status(f.Code), x.errorDocument(w.Header(), f))
}
