package integration

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"eucad/api/ec2/wire"
	"eucad/api/query"
	quotas "eucad/api/quotas/wire"
	"eucad/api/service"
	"eucad/api/sigv4"
	"eucad/api/sts"
	"eucad/net/outbound"
	"eucad/store/cloud"
)

var update = flag.Bool("update", false, "rewrite testdata from what the handler says")

// testServer has an action for everything that can happen to one.
type testServer struct{}

func (testServer) runInstances(ctx context.Context, in *wire.RunInstancesInput) (*wire.RunInstancesOutput, error) {
	if query.DryRun(ctx) {
		return nil, fmt.Errorf("launch: %w", cloud.ErrDryRun) // as the store does
	}
	return &wire.RunInstancesOutput{
		OwnerId:   new(query.FromContext(ctx).Account),
		Instances: []wire.Instance{{ImageId: in.ImageId, LaunchTime: nil, Tags: in.TagSpecifications[0].Tags}},
	}, nil
}

func (testServer) createTags(context.Context, *wire.CreateTagsInput) (*wire.CreateTagsOutput, error) {
	return nil, nil
}

func (testServer) describeInstances(
	context.Context, *wire.DescribeInstancesInput,
) (*wire.DescribeInstancesOutput, error) {
	return nil, cloud.Faultf("InvalidInstanceID.NotFound", "The instance ID '%s' does not exist", "i-<&>")
}

func (testServer) stopInstances(context.Context, *wire.StopInstancesInput) (*wire.StopInstancesOutput, error) {
	return nil, errors.New("read /var/lib/eucad/secret: no such file")
}

func (testServer) startInstances(context.Context, *wire.StartInstancesInput) (*wire.StartInstancesOutput, error) {
	return nil, cloud.Faultf("InsufficientInstanceCapacity", "There is no room.")
}

func (testServer) rebootInstances(context.Context, *wire.RebootInstancesInput) (*wire.RebootInstancesOutput, error) {
	panic("oops: secret")
}

// describeTags reports a hash of the parameters that it got.
func (testServer) describeTags(ctx context.Context, _ *wire.DescribeTagsInput) (*wire.DescribeTagsOutput, error) {
	sum := sha256.Sum256(query.FromContext(ctx).Params.AppendCanonical(nil))
	return &wire.DescribeTagsOutput{NextToken: new(fmt.Sprintf("%x", sum))}, nil
}

func allow(*http.Request, []byte) (sigv4.Identity, error) {
	return sigv4.Identity{AccessKeyID: "AKIA", AccountID: "123456789012"}, nil
}

func (testServer) listServices(context.Context, *quotas.ListServicesInput) (*quotas.ListServicesOutput, error) {
	panic("oops: secret")
}

func ec2Handler[S any](s S, actions service.Table[S]) *service.Handler {
	return (&service.Handler{Verify: allow}).Add(service.Service{Model: wire.Model, Actions: service.Bind(s, actions)})
}

func newTestHandler(log io.Writer) *service.Handler {
	h := ec2Handler(testServer{}, service.Table[testServer]{
		"CreateTags":        service.Handle(testServer.createTags),
		"DescribeInstances": service.Handle(testServer.describeInstances),
		"DescribeTags":      service.Handle(testServer.describeTags),
		"RebootInstances":   service.Handle(testServer.rebootInstances),
		"RunInstances":      service.Handle(testServer.runInstances),
		"StartInstances":    service.Handle(testServer.startInstances),
		"StopInstances":     service.Handle(testServer.stopInstances),
	})
	h.Log = slog.New(slog.NewTextHandler(log, nil))
	return h.Add(sts.New(service.Deps{}, outbound.Guard{}), service.Service{Model: quotas.Model,
		Actions: service.Bind(testServer{}, service.Table[testServer]{"Panic": service.Handle(testServer.listServices)})})
}

var uuid = regexp.MustCompile(`[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}`)

// TestScripts runs the scripts in testdata: a line "METHOD target [body]", a
// line "----", and the answer. -update rewrites the answers.
func TestScripts(t *testing.T) {
	t.Parallel()
	files, _ := filepath.Glob("testdata/*.txt")
	if len(files) == 0 {
		t.Fatal("testdata has no scripts")
	}
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txt"), func(t *testing.T) {
			raw, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			h := newTestHandler(io.Discard)
			var got []string
			for script := range strings.SplitSeq(strings.TrimSpace(string(raw)), "\n\n") {
				request, _, _ := strings.Cut(script, "\n----")
				lines := strings.Split(request, "\n")
				f := strings.Fields(lines[len(lines)-1])
				body := ""
				if len(f) > 2 {
					body = f[2]
				}
				r := httptest.NewRequest(f[0], f[1], strings.NewReader(body))
				if body != "" {
					r.Header.Set("Content-Type", "application/x-www-form-urlencoded; charset=utf-8")
				}
				w := httptest.NewRecorder()
				h.ServeHTTP(w, r)
				answer := w.Body.String()
				if id := uuid.FindString(answer); id == "" || id != w.Header().Get("x-amzn-RequestId") {
					t.Errorf("%s: request id %q in the answer, %q in the header", request, id, w.Header().Get("x-amzn-RequestId"))
				}
				wantType := "text/xml;charset=UTF-8"
				if strings.Contains(answer, "sts.amazonaws.com") {
					wantType = "text/xml"
				}
				if ct := w.Header().Get("Content-Type"); ct != wantType {
					t.Errorf("%s: Content-Type %q", request, ct)
				}
				answer = uuid.ReplaceAllString(strings.Replace(answer, "\n", "", 1), "ID")
				got = append(got, fmt.Sprintf("%s\n----\n%d %s", request, w.Code, answer))
			}
			text := strings.Join(got, "\n\n") + "\n"
			if *update {
				if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
					t.Fatal(err)
				}
			} else if text != string(raw) {
				t.Errorf("got\n%s\nwant\n%s", text, raw)
			}
		})
	}
}

// TestInternalErrors checks that what went wrong inside is in the log, with
// the request id, and not in the answer.
func TestInternalErrors(t *testing.T) {
	t.Parallel()
	for _, action := range []string{"StopInstances", "RebootInstances", "Panic"} {
		var log bytes.Buffer
		h := newTestHandler(&log)
		w := httptest.NewRecorder()
		r := httptest.NewRequest("GET", "/?InstanceId.1=i-1&Action="+action, nil)
		if action == "Panic" {
			r = httptest.NewRequest("POST", "/", strings.NewReader("{}"))
			r.Header.Set("X-Amz-Target", "ServiceQuotasV20190624."+action)
		}
		h.ServeHTTP(w, r)
		if w.Code != 500 || strings.Contains(w.Body.String(), "secret") {
			t.Errorf("%s: %d %s", action, w.Code, w.Body)
		}
		id := w.Header().Get("x-amzn-RequestId")
		if !strings.Contains(log.String(), "secret") || !strings.Contains(log.String(), "req="+id) {
			t.Errorf("%s: request %s logged as %s", action, id, &log)
		}
	}
}

func TestSignatureFaults(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		reason sigv4.Reason
		query  string
		status int
		code   string
	}{
		{sigv4.Missing, "Action=DescribeTags", 403, "MissingAuthenticationToken"},
		{sigv4.Incomplete, "Action=DescribeTags", 400, "IncompleteSignature"},
		{sigv4.UnknownKey, "Action=DescribeTags", 401, "AuthFailure"},
		{sigv4.BadSignature, "Action=DescribeTags", 401, "AuthFailure"},
		{sigv4.Expired, "Action=DescribeTags", 400, "RequestExpired"},
		{sigv4.BadSignature, "Action=Nonsense", 401, "AuthFailure"}, // strangers learn nothing
		{sigv4.UnknownKey, "Action=GetCallerIdentity", 403, "InvalidClientTokenId"},
		{sigv4.BadSignature, "Action=GetCallerIdentity", 403, "SignatureDoesNotMatch"},
		{sigv4.Expired, "Action=GetCallerIdentity", 403, "SignatureDoesNotMatch"},
	} {
		h := newTestHandler(io.Discard)
		h.Verify = func(*http.Request, []byte) (sigv4.Identity, error) {
			return sigv4.Identity{}, &sigv4.Error{Reason: tt.reason, Detail: "because"}
		}
		w := httptest.NewRecorder()
		h.ServeHTTP(w, httptest.NewRequest("GET", "/?"+tt.query, nil))
		if w.Code != tt.status || !strings.Contains(w.Body.String(), "<Code>"+tt.code+"</Code>") {
			t.Errorf("reason %d of %s: %d %s, want %d %s", tt.reason, tt.query, w.Code, w.Body, tt.status, tt.code)
		}
	}
}

func TestBodies(t *testing.T) {
	t.Parallel()
	form := "application/x-www-form-urlencoded"
	for _, tt := range []struct {
		name, contentType string
		body              io.Reader
		status            int
		code              string
	}{
		{"form", form, strings.NewReader("Action=DescribeTags"), 200, ""},
		{"form with a charset", form + "; charset=utf-8", strings.NewReader("Action=DescribeTags"), 200, ""},
		{"no type", "", strings.NewReader("Action=DescribeTags"), 200, ""},
		{"json", "application/json", strings.NewReader("{}"), 400, "MalformedQueryString"},
		{"large", form, strings.NewReader(strings.Repeat("a", 1<<20+1)), 400, "InvalidRequest"},
		{"truncated", form, io.MultiReader(strings.NewReader("Action=Descr"), broken{}), 400, "InvalidRequest"},
		{"user data of 16 KiB, every byte escaped", form,
			strings.NewReader("Action=RunInstances&MinCount=1&MaxCount=1&TagSpecification.1.ResourceType=x&UserData=" +
				strings.Repeat("%2B", 16<<10*4/3)), 200, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r := httptest.NewRequest("POST", "/", tt.body)
			r.Header.Set("Content-Type", tt.contentType)
			w := httptest.NewRecorder()
			newTestHandler(io.Discard).ServeHTTP(w, r)
			if w.Code != tt.status || !strings.Contains(w.Body.String(), tt.code) {
				t.Errorf("%d %s, want %d %s", w.Code, w.Body, tt.status, tt.code)
			}
		})
	}
}

// TestHalfClosed checks that a client gets its answer that has shut down its
// sending side, which a server takes for one that has gone.
func TestHalfClosed(t *testing.T) {
	t.Parallel()
	gone := make(chan struct{}) // closed when the server has noticed
	h := ec2Handler(gone, service.Table[chan struct{}]{
		"DescribeTags": service.Handle(
			func(gone chan struct{}, ctx context.Context, _ *wire.DescribeTagsInput) (*wire.DescribeTagsOutput, error) {
				<-gone
				return &wire.DescribeTagsOutput{}, ctx.Err()
			}),
	})
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		context.AfterFunc(r.Context(), func() { close(gone) })
		h.ServeHTTP(w, r)
	}))
	defer srv.Close()
	c, err := net.Dial("tcp", srv.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	fmt.Fprintf(c, "GET /?Action=DescribeTags HTTP/1.1\r\nHost: x\r\n\r\n")
	if err := c.(*net.TCPConn).CloseWrite(); err != nil {
		t.Fatal(err)
	}
	answer, err := io.ReadAll(c)
	if err != nil || !strings.HasPrefix(string(answer), "HTTP/1.1 200 OK") {
		t.Errorf("answer %s, %v", answer, err)
	}
}

type broken struct{}

func (broken) Read([]byte) (int, error) { return 0, io.ErrUnexpectedEOF }

// FuzzHandler throws whole requests at the handler: it must answer XML with a
// request id and never fail inside.
func FuzzHandler(f *testing.F) {
	f.Add("Action=RunInstances&MinCount=1&MaxCount=1&TagSpecification.1.Tag.1.Key=a", "")
	f.Add("Action=CreateTags&ResourceId.0=a&Tag.0.Key=b&DryRun=maybe", "Version=2011-06-15")
	f.Add("Action=GetCallerIdentity&Version=1-1-1&Foo=1", "")
	h := newTestHandler(io.Discard)
	f.Fuzz(func(t *testing.T, query, body string) {
		r := httptest.NewRequest("POST", "/", strings.NewReader(body))
		r.URL.RawQuery = query
		w := httptest.NewRecorder()
		h.ServeHTTP(w, r)
		known := strings.Contains(query+body, "Instances") // those whose actions fail by design
		if !uuid.MatchString(w.Body.String()) || (w.Code >= 500 && !known) {
			t.Errorf("%d %s", w.Code, w.Body)
		}
	})
}

// TestLargeAnswer checks that an answer sent in pieces is whole, and that clients would see it
// if it were not: many don't by a Content-Length.
func TestLargeAnswer(t *testing.T) {
	t.Parallel()
	for n, readyMade := range map[int]bool{200: false, 201: true, 8: false} {
		out := sampleAnswer(n, readyMade)
		h := ec2Handler(describer{out}, service.Table[describer]{
			"DescribeInstances": service.Handle(describer.describeInstances),
		})
		srv := httptest.NewServer(h)
		resp, err := http.Get(srv.URL + "/?Action=DescribeInstances")
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(resp.Body)
		resp.Body.Close()
		srv.Close()
		_, got, _ := bytes.Cut(body, []byte("</requestId>"))
		want := string(out.AppendXML(nil)) + "</DescribeInstancesResponse>"
		if err != nil || string(got) != want || resp.ContentLength >= 0 {
			t.Errorf("ready made %v: %d bytes, want %d; %v", readyMade, len(got), len(want), err)
		}
	}
}
