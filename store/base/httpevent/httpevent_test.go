package httpevent

import (
	"bytes"
	"testing"
)

func FuzzResponse(f *testing.F) {
	f.Add([]byte(`{"statusCode": 200, "headers": {"a": 1}, "cookies": ["b=2"], "body": "aGk=", "isBase64Encoded": true}`))
	f.Add([]byte(`{"statusCode": "204", "multiValueHeaders": {"transfer-encoding": ["chunked"], "a": [null, true]}}`))
	f.Add([]byte(`{"statusCode": 200, "headers": {"a": "b\r\nc: d"}}`))
	f.Fuzz(func(t *testing.T, result []byte) {
		var r Response
		if Parse(result, &r) != nil {
			return
		}
		status, h, body, err := r.Decode(r.Headers == nil)
		if err != nil {
			return
		}
		for name, values := range h {
			for _, value := range values {
				if bytes.ContainsAny([]byte(name+value), "\r\n\x00") {
					t.Errorf("the field %q: %q can split the response", name, value)
				}
			}
		}
		if status < 200 || h["Transfer-Encoding"] != nil || h["Content-Length"] != nil {
			t.Errorf("the function controls the framing of %d %v %q", status, h, body)
		}
	})
}
