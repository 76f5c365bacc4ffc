package s3

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"eucad/store/object"
)

// A logWriter notes what the access log needs to know about an answer.
type logWriter struct {
	http.ResponseWriter
	bucket   *object.Bucket
	status   int
	answered time.Time
	sent     int64
}

// WriteHeader implements http.ResponseWriter.
func (w *logWriter) WriteHeader(status int) {
	if w.status == 0 && status >= http.StatusOK {
		w.status, w.answered = status, time.Now()
	}
	w.ResponseWriter.WriteHeader(status)
}

// Unwrap is for http.ResponseController.
func (w *logWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func (w *logWriter) Write(b []byte) (int, error) {
	n, err := w.ResponseWriter.Write(b)
	w.sent += int64(n)
	return n, err
}

// startLog starts recording the answer if the request's bucket has access logging.
func (c *call) startLog() {
	if b, err := c.s.bucket(c.name); err == nil && b.Settings["logging"] != "" {
		c.log = &logWriter{ResponseWriter: c.w, bucket: b}
		c.w = c.log
	}
}

// finishLog adds the records of a finished request. A copy also has one in the log of its
// source, and DeleteObjects has one for each key.
func (c *call) finishLog(begun time.Time) {
	add := func(b *object.Bucket, operation, key, version string) {
		from := logSource{b.Name, b.Owner, b.Settings["logging"], begun.UTC().Truncate(24 * time.Hour)}
		c.s.AccessLogs.add(from, c.logRecord(b, begun, operation, key, version))
	}
	source := c.Header.Get("X-Amz-Copy-Source")
	copies := source != "" && (c.action() == "PutObject" || c.action() == "UploadPart")
	if copies && c.code == "" {
		if b, err := c.s.bucket(c.copyOf.bucket); err == nil && b.Settings["logging"] != "" {
			add(b, "REST.COPY."+c.logResource()+"_GET", c.copyOf.key, c.copyOf.version)
		}
	}
	if c.log == nil {
		return
	}
	api, method := "REST.", c.Method
	if c.website {
		api = "WEBSITE."
	} else if copies {
		method = "COPY"
	}
	add(c.log.bucket, api+method+"."+c.logResource(), c.key, c.params.Get("versionId"))
	var in struct {
		Object []struct{ Key, VersionId string }
	}
	if c.action() == "DeleteObjects" && c.code == "" && parse(c.text, &in) == nil {
		for _, o := range in.Object {
			add(c.log.bucket, "BATCH.DELETE.OBJECT", o.Key, o.VersionId)
		}
	}
}

// logResources are the subresources whose name in a record is not their parameter in upper case.
var logResources = map[string]string{
	"delete": "MULTI_OBJECT_DELETE", "logging": "LOGGING_STATUS", "ownershipControls": "OWNERSHIP_CONTROLS",
	"policy": "BUCKETPOLICY", "policyStatus": "POLICY_STATUS", "publicAccessBlock": "PUBLIC_ACCESS_BLOCK",
	"requestPayment": "REQUEST_PAYMENT", "uploadId": "UPLOAD", "versions": "BUCKETVERSIONS",
}

func (c *call) logResource() string {
	what := ""
	if i := slices.IndexFunc(parameters, c.params.Has); i >= 0 {
		what = parameters[i]
	}
	switch {
	case c.Method == http.MethodOptions:
		return "PREFLIGHT"
	case c.action() == "UploadPart":
		return "PART"
	case what == "tagging" && c.key != "":
		return "OBJECT_TAGGING"
	case what != "":
		return cmp.Or(logResources[what], strings.ToUpper(what))
	case c.key != "" || c.website:
		return "OBJECT"
	}
	return "BUCKET"
}

// logRecord returns one line in the format of S3's server access logs.
// https://docs.aws.amazon.com/AmazonS3/latest/userguide/LogFormat.html
func (c *call) logRecord(b *object.Bucket, begun time.Time, operation, key, version string) []byte {
	now := time.Now()
	w := cmp.Or(c.log, new(logWriter))
	var cipher, tlsVersion, aclRequired string
	if c.TLS != nil {
		cipher, tlsVersion = tls.CipherSuiteName(c.TLS.CipherSuite), "TLSv"+c.tlsVersion()
	}
	if c.aclRequired {
		aclRequired = "Yes"
	}
	fields := []string{b.Owner, b.Name, begun.UTC().Format("[02/Jan/2006:15:04:05 -0700]"),
		logField(c.from().String()), logField(c.requester()), c.id, logField(operation), logField(escapeKey(key)),
		quotedLogField(c.Method + " " + c.redactedURI() + " " + c.Proto), strconv.Itoa(cmp.Or(w.status, http.StatusOK)),
		logField(c.code), logCount(w.sent), c.loggedSize(), fmt.Sprint(now.Sub(begun).Milliseconds()),
		fmt.Sprint(cmp.Or(w.answered, now).Sub(begun).Milliseconds()), quotedLogField(c.Referer()),
		quotedLogField(c.UserAgent()), logField(version), c.id,
		logField(map[string]string{signatureV2: "SigV2", signatureV4: "SigV4"}[c.signature]), logField(cipher),
		logField(map[string]string{authHeader: "AuthHeader", authQuery: "QueryString"}[c.authType]), logField(c.Host),
		logField(tlsVersion), "-" /* access point */, logField(aclRequired)}
	return []byte(strings.Join(fields, " ") + "\n")
}

// loggedSize returns the size of the whole object that was read or written.
func (c *call) loggedSize() string {
	h := c.w.Header()
	switch {
	case c.code != "" || c.key == "":
		return "-"
	case c.action() == "GetObject":
		_, total, _ := strings.Cut(h.Get("Content-Range"), "/")
		return logField(cmp.Or(total, h.Get("Content-Length")))
	}
	return logCount(c.received)
}

// redactedURI returns the request's URI without what would let a reader of the log repeat a
// presigned request or decrypt an object.
func (c *call) redactedURI() string {
	path, query, hasQuery := strings.Cut(c.RequestURI, "?")
	if !hasQuery {
		return path
	}
	params := strings.Split(query, "&")
	for i, p := range params {
		raw, _, _ := strings.Cut(p, "=")
		name, err := url.QueryUnescape(raw)
		if name = strings.ToLower(name); err != nil || strings.HasSuffix(name, "signature") ||
			strings.HasSuffix(name, "-security-token") || strings.HasSuffix(name, "-customer-key") {
			params[i] = raw + "=XXXX"
		}
	}
	return path + "?" + strings.Join(params, "&")
}

const maxLogField = 4096 // bytes before escaping; enough for the longest key in URL encoding

// escapeLog percent-encodes whatever could end a field or a line, or control a terminal.
func escapeLog(text string, keepSpaces bool) string {
	var out strings.Builder
	for _, b := range []byte(text[:min(len(text), maxLogField)]) {
		if b < ' ' || b > '~' || b == '"' || b == '\\' || b == ' ' && !keepSpaces {
			fmt.Fprintf(&out, "%%%02X", b)
		} else {
			out.WriteByte(b)
		}
	}
	return cmp.Or(out.String(), "-")
}

func logField(text string) string       { return escapeLog(text, false) }
func quotedLogField(text string) string { return `"` + escapeLog(text, true) + `"` }

func logCount(n int64) string {
	if n == 0 {
		return "-"
	}
	return strconv.FormatInt(n, 10)
}
