package storage

import (
	"net/http/httptest"
	"strings"
	"testing"
)

func TestRequestsWithoutAValidSignatureReachS3(t *testing.T) {
	t.Parallel()
	site := newDemo(t)
	for request, want := range map[string]string{
		"GET localhost/demo/k?X-Amz-Signature=0&X-Amz-Credential=K%252F20260101%252Fr%252Fs3%252Faws4_request": "" +
			"AuthorizationQueryParametersError",
		"GET localhost/demo/k?AWSAccessKeyId=K&Signature=0": "AccessDenied",
		"GET none.localhost/":                               "NoSuchBucket",
		"POST localhost/none?delete":                        "NoSuchBucket",
		"POST localhost/none/k?uploads":                     "NoSuchBucket",
		"PUT localhost/none/k":                              "NoSuchBucket",
	} {
		method, target, _ := strings.Cut(request, " ")
		r, w := httptest.NewRequest(method, "http://"+target, nil), httptest.NewRecorder()
		if method != "GET" {
			r.Header.Set("Content-Type", "application/json")
		}
		site.API().ServeHTTP(w, r)
		if !strings.Contains(w.Body.String(), "?>\n<Error><Code>"+want+"<") {
			t.Errorf("%s = %s, want S3's %s", request, w.Body, want)
		}
	}
}
