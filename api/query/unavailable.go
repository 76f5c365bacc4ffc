package query

import (
	"net/http"
	"strconv"

	"eucad/store/cloud"
)

// Unavailable answers a request that no Handler can serve now with AWS's retryable error, in the format of the
// request's protocol. It does not read the body, so it takes an unsigned form for EC2's.
func Unavailable(w http.ResponseWriter, r *http.Request, message string) {
	const code = "ServiceUnavailable"
	req, head := &Request{ID: newRequestID()}, w.Header()
	other, foreign := new(Handler).foreign(r)
	if other.service == "sts" {
		foreign, other.protocol = true, protocolQuery
	}
	mime, body := "text/xml;charset=UTF-8", []byte(xmlHead)
	switch {
	case !foreign:
		body = appendEC2Error(body, req, &cloud.Fault{Code: "Unavailable", Msg: message})
	case other.protocol == protocolS3:
		mime, body = "application/xml", appendS3Error(body, req, code, message)
		head.Set("X-Amz-Request-Id", req.ID)
	case other.protocol == protocolQuery || other.protocol == protocolRESTXML:
		s := &Service{Namespace: "https://" + other.service + ".amazonaws.com/doc/"}
		body = appendQueryError(body, s, req, &cloud.Fault{Code: code, Msg: message}, http.StatusServiceUnavailable)
	case other.protocol == protocolCBOR:
		mime, body = "application/cbor", cborError(code, message)
		head.Set("Smithy-Protocol", "rpc-v2-cbor")
	default:
		mime, body = mimeJSON, jsonError(code, message)
		if other.protocol == protocolRESTJSON {
			mime = "application/json"
		}
		head.Set("X-Amzn-Errortype", code)
	}
	head.Set("Content-Type", mime)
	head.Set("X-Amzn-Requestid", req.ID)
	head.Set("Content-Length", strconv.Itoa(len(body)))
	w.WriteHeader(http.StatusServiceUnavailable)
	w.Write(body)
}
