package application

import (
	"archive/zip"
	"bytes"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync"
	"time"

	"eucad/api/lambda/lambdatest"
	"eucad/api/service/servicetest"
	"eucad/roles/sim"
)

const functionPath = "/2015-03-31/functions/f"

// A mishapFunction is a function whose code is often replaced, so that restores need code which has been expiring.
type mishapFunction struct {
	handlers lambdatest.Handlers
	code     string   // the ZIP file that it must have
	waiting  sync.Map // when each asynchronous call was made, by payload, until it runs
}

func (f *mishapFunction) runFunctions(o *sim.Options) {
	f.handlers.Set("f", func(c lambdatest.Call) ([]byte, error) {
		f.waiting.Delete(string(c.Payload))
		return nil, nil
	})
	o.Development.Functions = f.handlers.Connect
}

// zipWith returns an archive with one empty file, and the member of a request that has it.
func zipWith(name string) (archive, member string) {
	var b bytes.Buffer
	w := zip.NewWriter(&b)
	w.CreateHeader(&zip.FileHeader{Name: name}) // a buffer cannot fail
	w.Close()
	return b.String(), fmt.Sprintf(`{"ZipFile": %q}`, base64.StdEncoding.EncodeToString(b.Bytes()))
}

func (r *mishapRun) addFunction() {
	role := r.do("iam:CreateRole RoleName=f", "AssumeRolePolicyDocument", servicetest.Policy(
		`"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"Service": "lambda.amazonaws.com"}`)).OK()
	archive, member := zipWith("first")
	r.Root.REST("lambda", http.MethodPost, "/2015-03-31/functions", fmt.Sprintf(
		`{"FunctionName": "f", "Runtime": "python3.13", "Handler": "a.b", "Role": %q, "Code": %s}`,
		role.Field("Arn"), member)).OK()
	r.code = archive
}

func (r *mishapRun) useFunction(name string) {
	archive, member := zipWith(name)
	if r.Root.REST("lambda", http.MethodPut, functionPath+"/code", member).Code() == "" {
		r.code = archive
	}
	payload := `"` + name + `"`
	r.waiting.Store(payload, r.now())
	if r.Root.REST("lambda", http.MethodPost, functionPath+"/invocations", payload,
		"X-Amz-Invocation-Type", "Event").Code() != "" {
		r.waiting.Delete(payload)
	}
}

func (r *mishapRun) checkCode() {
	w, link := httptest.NewRecorder(), r.Root.REST("lambda", http.MethodGet, functionPath, "").OK().Field("Location")
	r.API().ServeHTTP(w, httptest.NewRequestWithContext(r.t.Context(), http.MethodGet, link, nil))
	if w.Body.String() != r.code {
		r.t.Fatalf("the function's code = %d %q, want %q", w.Code, w.Body, r.code)
	}
}

// checkCalls requires that each accepted call runs in the end.
func (r *mishapRun) checkCalls() {
	end := time.Now().Add(6 * time.Minute) // after the longest delay of a retry
	for payload := range r.waiting.Range {
		for _, waits := r.waiting.Load(payload); waits; _, waits = r.waiting.Load(payload) {
			if time.Now().After(end) {
				r.t.Fatalf("the asynchronous call %s is lost", payload)
			}
			wait(10 * time.Second)
		}
	}
}
