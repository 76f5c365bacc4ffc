package protocol

import (
	"cmp"
	"encoding/json"
	"fmt"
	"mime"
	"net/http"
	"path"
	"slices"
	"strings"

	"eucad/api/catalog"
	"eucad/api/query"
	"eucad/api/sigv4"
	"eucad/store/cloud"
)

// A protocol is how the clients of a service want to be answered.
type protocol int

const (
	protocolQuery    protocol = iota // a form; ErrorResponse in XML
	protocolJSON                     // X-Amz-Target; __type and message
	protocolRESTJSON                 // paths; the code in a header
	protocolRESTXML                  // paths; ErrorResponse in XML
	protocolS3                       // paths; Error in XML
	protocolCBOR                     // Smithy RPC v2
)

// named are services whose protocol a request may not show, by the name that
// their clients sign with. Those with the query protocol have actions of the
// same name as EC2's (CreateTags of redshift, CreateSnapshot of elasticache):
// nobody may be taken for a client of EC2 who is not.
var named = map[string]protocol{
	"autoscaling": protocolQuery, "cloudformation": protocolQuery, "cloudsearch": protocolQuery,
	"elasticache": protocolQuery, "elasticbeanstalk": protocolQuery, "elasticloadbalancing": protocolQuery,
	"email": protocolQuery, "iam": protocolQuery, "importexport": protocolQuery, "monitoring": protocolQuery,
	"rds": protocolQuery, "redshift": protocolQuery, "sdb": protocolQuery, "ses": protocolQuery,
	"sns": protocolQuery, "sqs": protocolQuery, "sts": protocolQuery,

	"cloudfront": protocolRESTXML, "route53": protocolRESTXML,

	"s3": protocolS3, "s3-object-lambda": protocolS3, "s3-outposts": protocolS3, "s3express": protocolS3,
}

// A foreigner is a request for a service that is not served here. The variable
// AWS_ENDPOINT_URL sends the clients of every service to one address, and each
// should be able to read that it is the wrong one.
type foreigner struct {
	jsonCodec // only fail is called

	service  string // as its client names it; "" when it doesn't
	protocol protocol
}

// foreign tells whether a request is another service's, as far as that shows
// before its body is read. Clients of private clouds sign with names of their
// own, so an unknown name alone makes nobody a foreigner.
func foreign(r *http.Request) (foreigner, bool) {
	f := foreigner{service: serviceOf(r)}
	body, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
	switch known, ok := named[f.service]; {
	case r.Header.Get("X-Amz-Sso_bearer_token") != "": // sso, whose calls are not signed
		f.service, f.protocol = "sso", protocolRESTJSON
	case IsS3(r):
		f.service, f.protocol = "s3", protocolS3
	case r.Header.Get("Smithy-Protocol") == "rpc-v2-cbor":
		f.protocol = protocolCBOR
	case r.Header.Get("X-Amz-Target") != "" || strings.HasPrefix(body, "application/x-amz-json-"):
		f.protocol = protocolJSON
	case ok:
		f.protocol = known
	case r.URL.Path != "/" && (f.service != "" || body == "application/json") &&
		body != "application/x-www-form-urlencoded" && !strings.Contains(r.URL.RawQuery, "Action="):
		f.protocol = protocolRESTJSON
	default:
		return f, false
	}
	return f, true
}

// IsS3 tells whether a request is for S3. Who signs says so; of the others nobody sends
// forms of several parts, asks whether a page may call, or names no Action.
func IsS3(r *http.Request) bool {
	service := serviceOf(r)
	return service == "s3" || service == "" && r.Header.Get("X-Amz-Sso_bearer_token") == "" && anonymousS3(r)
}

// ListsBucket reports whether r is an unsigned GET of a bucket's own host.
func ListsBucket(handler http.Handler, r *http.Request) bool {
	s3, ok := handler.(interface{ BucketOfHost(string) string })
	return ok && r.Method == http.MethodGet && serviceOf(r) == "" && !strings.Contains(r.URL.RawQuery, "Action=") &&
		s3.BucketOfHost(r.Host) != ""
}

// anonymousS3 tells whether a request that nobody has signed is one of S3's, which
// many read without keys. Of the others that are served or known, all come by POST,
// name an Action, or send JSON.
func anonymousS3(r *http.Request) bool {
	query := r.URL.RawQuery
	body := r.Header.Get("Content-Type")
	switch {
	case strings.HasPrefix(body, "multipart/form-data"), r.Method == http.MethodOptions,
		strings.Contains(r.Host, ".s3-website"): // a bucket's website endpoint
		return true
	case r.Header.Get("Authorization") != "", strings.Contains(query, "Action="), strings.Contains(query, "Signature="):
		return false
	case r.Method == http.MethodPut, slices.ContainsFunc([]string{"delete", "uploads", "uploadId"}, r.URL.Query().Has):
		return true
	case strings.HasPrefix(body, "application/json"), strings.HasPrefix(body, "application/x-www-form-urlencoded"):
		return false
	case r.Header.Get("X-Amz-Content-Sha256") != "", r.Method == http.MethodDelete, r.Method == http.MethodHead:
		return true
	case r.Method != http.MethodGet:
		return false
	}
	agent := strings.ToLower(r.UserAgent())
	return r.URL.Path != "/" || strings.Contains(agent, "botocore") || strings.Contains(agent, "aws-sdk") ||
		strings.Contains(agent, "aws-cli")
}

// serviceOf returns the name of the service that a request is signed for, or
// that its client gives itself, or "".
func serviceOf(r *http.Request) string {
	auth := r.Header.Get("Authorization")
	if strings.HasPrefix(auth, "AWS ") { // version 2 of signatures, in a header: S3's alone
		return "s3"
	}
	if sigv4.HasDocument(r) {
		return "cloudformation"
	}
	query := r.URL.RawQuery
	if strings.Contains(query, "AWSAccessKeyId=") && !strings.Contains(query, "SignatureVersion=") &&
		(strings.Contains(query, "Expires=") || !strings.Contains(query, "Action=")) { // and its presigned requests
		return "s3"
	}
	_, credential, found := strings.Cut(auth, "Credential=")
	if !found && strings.Contains(r.URL.RawQuery, "X-Amz-Credential=") {
		// One that was encoded twice is refused by the service that it names.
		credential = strings.ReplaceAll(r.URL.Query().Get("X-Amz-Credential"), "%2F", "/")
	}
	credential, _, _ = strings.Cut(credential, ",")
	if strings.Count(credential, "/") == 4 { // KEY/DATE/REGION/SERVICE/aws4_request
		scope := credential[:strings.LastIndexByte(credential, '/')]
		return strings.ToLower(scope[strings.LastIndexByte(scope, '/')+1:])
	}
	_, agent, _ := strings.Cut(r.UserAgent(), " api/") // as the newer SDKs have it: "… api/s3#1.2.3 …"
	if name, _, ok := strings.Cut(agent, "#"); ok && !strings.Contains(name, " ") {
		return strings.ToLower(name)
	}
	return ""
}

// notServed says what is not served, and what is.
func (x *Exchange) notServed(action string) string {
	if action != "" {
		action = " (" + cloud.Clip(action) + ")"
	}
	if instead := Alternative(x.Model.Name, ""); instead != "" {
		return fmt.Sprintf("This cloud does not serve %s%s.%s %s", x.Model.Name, action, instead, reachAWS)
	}
	var served []string
	for _, m := range x.served {
		served = append(served, m.Name)
	}
	return fmt.Sprintf("This cloud does not serve %s%s; it serves %s. %s",
		cloud.Clip(cmp.Or(x.Model.Name, "this service")), action, strings.Join(slices.Compact(served), ", "), reachAWS)
}

const reachAWS = "To reach AWS, use a shell or profile that eucad credentials has not configured."

// model returns a Query API without actions.
func (f foreigner) model() *Model {
	return &Model{API: catalog.API{Name: f.service, Protocol: "query", Version: "2010-05-08",
		Namespace: "http://" + f.service + ".amazonaws.com/doc/"}}
}

// fail says that the service is not served. Clients neither retry a 501 nor take it for a missing resource.
func (f foreigner) fail(x *Exchange, w http.ResponseWriter, _ *cloud.Fault) {
	code, status, action := "UnknownOperationException", http.StatusNotImplemented, x.http.Header.Get("X-Amz-Target")
	switch f.protocol {
	case protocolJSON:
		status = http.StatusBadRequest
	case protocolCBOR:
		status, action = http.StatusBadRequest, path.Base(x.http.URL.Path)
	case protocolRESTXML:
		code = "InvalidAction"
	case protocolS3:
		code = "NotImplemented"
	}
	f.send(x, w, status, code, x.notServed(action))
}

// send writes an error in the foreigner's protocol.
func (f foreigner) send(x *Exchange, w http.ResponseWriter, status int, code, message string) {
	mime, body := "application/json", jsonError(code, message)
	switch f.protocol {
	case protocolJSON:
		if mime, _, _ = strings.Cut(x.http.Header.Get("Content-Type"), ";"); mime != "application/x-amz-json-1.0" {
			mime = mimeJSON
		}
	case protocolCBOR:
		mime, body = "application/cbor", encodeCBOR(map[string]string{"__type": code, "message": message})
		w.Header().Set("Smithy-Protocol", "rpc-v2-cbor")
	case protocolQuery, protocolRESTXML:
		mime, body = "text/xml", x.appendQueryError(nil, &cloud.Fault{Code: code, Msg: message}, x.Model.status(code))
	case protocolS3:
		mime, body = "application/xml", x.s3Error(code, message)
		w.Header().Set("X-Amz-Request-Id", x.ID)
	}
	if !strings.HasSuffix(mime, "/xml") {
		w.Header().Set("X-Amzn-Errortype", code)
	}
	x.send(w, status, mime, body)
}

func jsonError(code, text string) []byte {
	b, _ := json.Marshal(map[string]string{"__type": code, "message": text}) // strings always can be
	return b
}

func (x *Exchange) s3Error(code, message string) []byte {
	b := query.AppendText(appendAll(nil, xmlHead, "<Error><Code>", code, "</Code><Message>"), message)
	return appendAll(b, "</Message><RequestId>", x.ID, "</RequestId></Error>")
}
