package lambda

import (
	"context"
	"errors"
	"io"
	"maps"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"eucad/api/lambda/lambdatest"
	"eucad/api/lambda/wire"
	"eucad/api/service/servicetest"
	"eucad/roles/sim"
	"eucad/store"
	"eucad/store/cloud"
)

// A web is the function "web" with a URL.
type web struct {
	*site
	url, id string
	event   string // of the last call
	result  string // "" fails
}

func inWeb(t *testing.T, authType string, test func(*web)) {
	inSite(t, func(s *site) {
		s.addNode("n1", 2)
		w := &web{site: s, result: `"hello"`}
		s.Handler = s.FrontEnd().Endpoint()
		s.create("web")
		s.handlers.Set("web", func(c lambdatest.Call) ([]byte, error) {
			if w.event = string(c.Payload); w.result == "" {
				return nil, errors.New("secret")
			}
			return []byte(w.result), nil
		})
		w.url = s.send(&wire.CreateFunctionUrlConfigInput{FunctionName: new("web"), AuthType: &authType}).OK().
			Field("FunctionUrl")
		w.id = strings.Split(w.url, "/")[6]
		test(w)
	}, func(o *sim.Options) {
		o.Config.Endpoint, o.Config.ConsoleURL = "http://cloud.test:8773/", "http://cloud.test:8780"
	})
}

// permit adds the statement for InvokeFunctionUrl, or with no authType that for InvokeFunction.
func (w *web) permit(principal, authType string) {
	in := &wire.AddPermissionInput{FunctionName: new("web"), StatementId: new("s" + authType), Principal: &principal,
		Action: new("lambda:InvokeFunctionUrl"), FunctionUrlAuthType: &authType}
	if authType == "" {
		in.Action, in.FunctionUrlAuthType, in.InvokedViaFunctionUrl = new("lambda:InvokeFunction"), nil, new(true)
	}
	w.send(in).OK()
}

// do returns the status, the sorted header and the body of a response, a line each.
func (w *web) do(method, url string, body io.Reader, fields ...string) string {
	r := httptest.NewRequestWithContext(w.t.Context(), method, url, body)
	for pair := range slices.Chunk(fields, 2) {
		r.Header.Add(pair[0], pair[1])
	}
	out := httptest.NewRecorder()
	w.Handler.ServeHTTP(out, r)
	lines := []string{out.Result().Status}
	for _, name := range slices.Sorted(maps.Keys(out.Header())) {
		lines = append(lines, name+": "+strings.Join(out.Header()[name], " | "))
	}
	return strings.Join(append(lines, out.Body.String()), "\n")
}

func (w *web) get(fields ...string) string { return w.do("GET", w.url, nil, fields...) }

// wantMatch takes patterns that must match, or must not if they begin with !.
func wantMatch(t *testing.T, got string, patterns ...string) {
	t.Helper()
	for _, p := range patterns {
		if pattern, absent := strings.CutPrefix(p, "!"); regexp.MustCompile(pattern).MatchString(got) == absent {
			t.Errorf("got %.2000q, want %q", got, p)
		}
	}
}

const forbidden = `(?s)^403 .*\n{"Message":"Forbidden"}$`

func TestURLFormat(t *testing.T) {
	inWeb(t, "NONE", func(w *web) {
		t := w.t
		w.permit("*", "NONE")
		w.permit("*", "")
		wantMatch(t, w.url, `^http://cloud.test:8773/_eucad/lambda/url/[a-z2-7]{32}/$`)
		wantMatch(t, w.do("POST", w.url+"a%2Fb?k=1&k=%32;", strings.NewReader("\x00\xff"), "X-A", "1", "X-A", "2",
			"Cookie", "a=1; b=2", "Authorization", "Bearer own"),
			`^200 `, `Content-Type: application/json\n`, `Trace-Id: Root=1-`, `\nhello$`)
		wantMatch(t, w.event, `^{"body":"AP8=","cookies":\["a=1","b=2"\],"headers":{"authorization":"Bearer own",`+
			`"cookie":"a=1; b=2","host":"cloud.test:8773","x-a":"1,2","x-amzn-trace-id":"Root=1-[^"]+",`+
			`"x-forwarded-for":"192.0.2.1","x-forwarded-port":"8773","x-forwarded-proto":"http"},"isBase64Encoded":true,`+
			`"queryStringParameters":{"k":"1,2;"},"rawPath":"/a%2Fb","rawQueryString":"k=1&k=%32;",`+
			`"requestContext":{"accountId":"anonymous","apiId":"`+w.id+`",.*"method":"POST","path":"/a/b",.*`+
			`"routeKey":"\$default","version":"2.0"}$`)
		w.do("PUT", w.url+"/", strings.NewReader("{}"), "Content-Type", "application/json; charset=utf-8")
		wantMatch(t, w.event, `"body":"{}"`, `"isBase64Encoded":false`, `"rawPath":"/"`, `!cookies|queryStringParameters`)

		const failed = `(?s)^502 .*\nInternal Server Error$`
		var want string
		for w.result, want = range map[string]string{
			`{"body": 1}`: `(?s)^200 .*\n{"body":1}$`,
			`null`:        `(?s)^200 .*\nnull$`,
			`{"statusCode": 404, "headers": {"content-type": "a/b", "content-length": 7}, "body": "aGk=",
				"isBase64Encoded": true}`: `(?s)^404 .*Length: 2\n.*Type: a/b\n.*\nhi$`,
			`{"statusCode": 100}`:                              failed,
			`{"statusCode": 200, "headers": {"a": "b\nc: d"}}`: failed,
			`no JSON`: failed,
			``:        failed,
		} {
			wantMatch(t, w.get(), want)
		}

		w.event = ""
		for _, body := range []io.Reader{
			strings.NewReader(strings.Repeat("a", 5<<20)), // too large only in base 64
			io.MultiReader(strings.NewReader(strings.Repeat("a", 6<<20+1))),
		} {
			wantMatch(t, w.do("POST", w.url, body), `^413 `, `6291456 bytes`)
		}
		w.send(&wire.PutFunctionConcurrencyInput{FunctionName: new("web"),
			ReservedConcurrentExecutions: new(int64(0))}).OK()
		wantMatch(t, w.get(), `^429 `, `Errortype: TooManyRequestsException`)
		wantMatch(t, w.event, `^$`)

		time.Sleep(2 * time.Minute)
		for metric, sum := range map[string]string{"UrlRequestCount": "12", "Url4xxCount": "4", "Url5xxCount": "4"} {
			w.Root.ExpectMetric(sum, "Sum", "AWS/Lambda", metric, "FunctionName", "web")
		}
	})
}

func TestURLInBrowsers(t *testing.T) {
	inWeb(t, "NONE", func(w *web) {
		t := w.t
		w.permit("*", "NONE")
		w.permit("*", "")
		w.result = `{"statusCode": 200, "cookies": ["a=1; Domain=cloud.test; path=/; HttpOnly", "b=2;Path=/x",
			"eucad-1=x", " __Host-eucad-1=x", "=eucad-1=x"], "headers": {"set-cookie": "eucad-2=x", "alt-svc": "clear",
			"clear-site-data": "\"*\"", "content-security-policy": "img-src *"}}`
		const cookies, sandbox = "eucad-1=x; a=1;__Host-eucad-1=x", `Policy: img-src \* \| sandbox allow-downloads`
		path := "/_eucad/lambda/url/" + w.id
		wantMatch(t, w.get("Cookie", cookies), "\nSet-Cookie: a=1; HttpOnly; Path="+path+` \| b=2; Path=`+path+"/x\n",
			sandbox, "nosniff", "!Alt-Svc|Clear-Site|allow-same-origin")
		wantMatch(t, w.event, `"cookies":\["a=1"\]`, "!eucad-1")
		wantMatch(t, w.do("GET", "http://"+w.id+".lambda-url.localhost/x", nil, "Cookie", cookies),
			`\nSet-Cookie: a=1; path=/; HttpOnly \| b=2;Path=/x\n`, "!sandbox|Clear-Site")
		wantMatch(t, w.event, `"rawPath":"/x"`, "!eucad-1")
		wantMatch(t, w.do("GET", "http://"+w.id+".lambda-url.cloud.test/", nil), sandbox) // the console has no HTTPS
		wantMatch(t, w.do("GET", "http://bucket.cloud.test"+path, nil), "NoSuchBucket")

		preflight := func(origin, method, headers string) string {
			return w.do("OPTIONS", w.url, nil, "Origin", origin, "Access-Control-Request-Method", method,
				"Access-Control-Request-Headers", headers)
		}
		wantMatch(t, preflight("https://a.test", "PUT", ""), "Set-Cookie", "!Access-Control") // the function answers
		w.send(&wire.UpdateFunctionUrlConfigInput{FunctionName: new("web"), AuthType: new("AWS_IAM"), Cors: &wire.Cors{
			AllowOrigins: []string{"https://a.test"}, AllowMethods: []string{"PUT"}, AllowHeaders: []string{"x-a"},
			ExposeHeaders: []string{"x-b"}, AllowCredentials: new(true), MaxAge: new(int64(60))}}).OK()
		wantMatch(t, preflight("https://a.test", "PUT", "X-A"), "^200 OK\nAccess-Control-Allow-Credentials: true\n"+
			".*-Headers: x-a\n.*-Methods: PUT\n.*-Origin: https://a.test\n.*-Max-Age: 60\n", "!Set-Cookie")
		wantMatch(t, preflight("https://b.test", "PUT", "")+preflight("https://a.test", "POST", "")+
			preflight("https://a.test", "PUT", "x-a, x-c"), "!Access-Control")
		wantMatch(t, w.get("Origin", "https://a.test"), forbidden, "Origin: https://a.test\n.*Expose-Headers: x-b\n")
	})
}

func TestURLBodiesHaveTheirOwnBudget(t *testing.T) {
	inWeb(t, "NONE", func(w *web) {
		w.permit("*", "NONE")
		w.permit("*", "")
		const clients = 12
		start, answers := strings.Repeat("a", 5<<20), make(chan string, clients)
		stalled, stall := io.Pipe()
		for range clients {
			go func() { answers <- w.do("POST", w.url, io.MultiReader(strings.NewReader(start), stalled)) }()
			synctest.Wait()
		}
		wantMatch(w.t, <-answers, "^429 ")
		wantMatch(w.t, w.get(), "^200 ")
		w.invoke("web", `"`+start[:4<<20]+`"`).OK()
		stall.CloseWithError(io.ErrUnexpectedEOF)
		for range clients - 1 {
			wantMatch(w.t, <-answers, "^4(00|29) ")
		}
		wantMatch(w.t, w.do("POST", w.url, strings.NewReader(start[:1<<20])), "^200 ")
	})
}

func TestURLAccess(t *testing.T) {
	inWeb(t, "NONE", func(w *web) {
		t := w.t
		wantMatch(t, w.get(), forbidden)
		w.permit("*", "NONE")
		wantMatch(t, w.do("POST", w.url, strings.NewReader("unread")), forbidden, "Connection: close")
		w.permit("*", "")
		wantMatch(t, w.get(), "^200 ")
		wantMatch(t, w.do("GET", strings.Replace(w.url, w.id, "unknown", 1), nil), forbidden)
		suspend := func(on bool) {
			w.changeAccount(func(ctx context.Context, tx store.Tx, a *cloud.Account) error {
				a.Suspended = on
				return store.Accounts.Put(ctx, tx, *a)
			})
		}
		suspend(true)
		wantMatch(t, w.get(), forbidden)
		suspend(false)

		w.send(&wire.UpdateFunctionUrlConfigInput{FunctionName: new("web"), AuthType: new("AWS_IAM")}).OK()
		wantStatus := func(c *servicetest.Client, service string, status int) {
			t.Helper()
			if r := c.REST(service, "POST", "/_eucad/lambda/url/"+w.id+"/a?b=c", "body"); r.Status != status {
				t.Errorf("status = %d %s, want %d", r.Status, r.Body, status)
			}
		}
		wantMatch(t, w.get(), forbidden)
		wantStatus(w.Root, "lambda", 200)
		wantStatus(w.Root, "sqs", 403)
		forger := *w.Root
		forger.Secret = "wrong"
		wantStatus(&forger, "lambda", 403)
		wantStatus(w.Root.AddUser("none"), "lambda", 403)
		wantStatus(w.Root.AddUser("caller", servicetest.Policy(
			`"Effect": "Allow", "Action": "lambda:InvokeFunctionUrl", "Resource": "*"`)), "lambda", 200)
		wantMatch(t, w.event, `"authorizer":{"iam":{"accessKey":"AKIA.*"userArn":"arn:aws:iam::\d+:user/caller"`,
			`"body":"Ym9keQ=="`, "!Signature")
		wantStatus(w.Other, "lambda", 403)
		w.permit(w.Other.Account, "AWS_IAM")
		wantStatus(w.Other, "lambda", 200)
		wantMatch(t, w.event, `"requestContext":{"accountId":"`+w.Other.Account)

		w.send(&wire.DeleteFunctionUrlConfigInput{FunctionName: new("web")}).OK()
		wantStatus(w.Root, "lambda", 403)
	})
}
