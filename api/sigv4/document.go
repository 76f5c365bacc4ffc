package sigv4

import (
	"encoding/base64"
	"net/http"
	"strings"
)

// documentScheme is the authorization of cfn-init and cfn-signal when they have no credentials. The header has the
// instance's identity document and the cloud's signature of it, and covers nothing of the request.
const documentScheme = "CFN_V1 "

// HasDocument reports whether r presents an instance identity document in place of a signature. A Verifier refuses it.
func HasDocument(r *http.Request) bool {
	return strings.HasPrefix(r.Header.Get("Authorization"), documentScheme)
}

// Document returns what such a request presents, unverified. A refusal is an *Error.
func Document(r *http.Request) (document, signature []byte, err error) {
	auth := r.Header.Values("Authorization")
	if len(auth) != 1 || len(auth[0]) > maxAuth {
		return nil, nil, refuse(Incomplete, "The request must have one Authorization header of at most %d bytes.", maxAuth)
	}
	first, second, _ := strings.Cut(strings.TrimPrefix(auth[0], documentScheme), ":")
	if document, err = base64.StdEncoding.DecodeString(first); err == nil {
		signature, err = base64.StdEncoding.DecodeString(second)
	}
	if err != nil || len(document) == 0 || len(signature) == 0 {
		return nil, nil, refuse(Incomplete, "Authorization must be %sDOCUMENT:SIGNATURE, both in base64.", documentScheme)
	}
	return document, signature, nil
}
