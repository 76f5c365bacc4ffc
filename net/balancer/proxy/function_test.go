package proxy

import (
	"context"
	"io"
	"strings"
	"testing"
	"time"

	"eucad/net/balancer"
	"eucad/net/balancer/stats"
)

// startFunction returns a proxy whose group has a function.
func startFunction(t *testing.T, protocol balancer.Protocol, function balancer.Invoker) *fixture {
	f := start(t, protocol)
	f.function.Store(&function)
	f.Groups[0].Functions = []balancer.Target{{ID: "f"}}
	f.apply()
	return f
}

func returning(payload string) balancer.Invoker {
	return func(context.Context, balancer.Call) balancer.Result { return balancer.Result{Payload: []byte(payload)} }
}

func TestFunctionEvents(t *testing.T) {
	t.Parallel()
	calls := make(chan balancer.Call, 1)
	f := startFunction(t, balancer.HTTP, func(_ context.Context, c balancer.Call) balancer.Result {
		calls <- c
		return balancer.Result{Payload: []byte(`{"statusCode": 200}`)}
	})
	const get = "GET /a%20b?k=1&k=%32&e HTTP/1.1\r\nHost: a.test\r\nX-A: 1\r\nx-a: 2\r\n\r\n"
	const post = "POST / HTTP/1.1\r\nHost: a.test\r\n"
	w := f.dial()
	expectEvent := func(request, pattern string) {
		t.Helper()
		expect(t, "status", w.send(request).reply().StatusCode, 200)
		c := receive(t, calls)
		expect(t, "target", c.Target, "f")
		expectMatch(t, c.Trace, "^Root=1-")
		expectMatch(t, string(c.Event), pattern)
	}
	expectEvent(get, `^{"body":"","headers":{"host":"a.test:\d+","x-a":"2","x-amzn-trace-id":"Root=[^"]+",`+
		`"x-forwarded-for":"127.0.0.1","x-forwarded-port":"\d+","x-forwarded-proto":"http"},"httpMethod":"GET",`+
		`"isBase64Encoded":false,"path":"/a%20b","queryStringParameters":{"e":"","k":"%32"},`+
		`"requestContext":{"elb":{"targetGroupArn":"g"}}}$`)
	expectEvent(post+"Content-Type: text/plain\r\nTransfer-Encoding: chunked\r\n\r\n1\r\n<\r\n2\r\né\r\n0\r\n\r\n",
		`"body":"<é".*"content-length":"3".*"isBase64Encoded":false`)
	for _, fields := range []string{"", "Content-Type: text/plain\r\nContent-Encoding: gzip\r\n"} {
		expectEvent(post+fields+"Content-Length: 2\r\n\r\nhi", `"body":"aGk=".*"isBase64Encoded":true`)
	}
	expectEvent(post+"Content-Type: text/plain\r\nContent-Length: 1\r\n\r\n\xff", `"body":"/w==".*Encoded":true`)
	f.Groups[0].MultiValue = true
	f.apply()
	expectEvent(get, `"multiValueHeaders":{.*"x-a":\["1","2"\].*Parameters":{"e":\[""\],"k":\["1","%32"\]},"path"`)
}

func TestFunctionResponses(t *testing.T) {
	t.Parallel()
	f := startFunction(t, balancer.HTTP, nil)
	const invalid = `^HTTP/1.1 502 `
	for payload, want := range map[string]string{
		`{"statusCode": 201, "statusDescription": "201 Made", "body": "AP8=", "isBase64Encoded": true, "headers": ` +
			`{"x-n": 1, "Content-Length": "9", "Transfer-Encoding": "chunked"}}`: "^HTTP/1.1 201 Made\r\n" +
			"Content-Type: application/octet-stream\r\nX-N: 1\r\nDate: .*\r\nConnection: close\r\n" +
			"Content-Length: 2\r\n\r\n\x00.$",
		`{"statusCode": 204, "body": "ignored"}`:                      "^HTTP/1.1 204 No Content\r\n(?s:.*)close\r\n\r\n$",
		`{"statusCode": 200, "headers": {"a": "b\r\nc: d"}}`:          invalid,
		`{"statusCode": 200, "statusDescription": "OK\r\nc: d"}`:      invalid,
		`{"statusCode": 200, "isBase64Encoded": true, "body": "n.o"}`: invalid,
		`{"statusCode": 101}`:                                         invalid,
		`{"body": "text"}`:                                            invalid,
		`"text"`:                                                      invalid,
	} {
		f.function.Store(new(returning(payload)))
		expectMatch(t, f.dial().send("GET / HTTP/1.1\r\nHost: a.test\r\nConnection: close\r\n\r\n").rest(), want)
		if line := f.logged(); want == invalid {
			expectMatch(t, line, ` - -1 -1 -1 502 - .* "forward" "-" "LambdaInvalidResponse" "-" "-" `)
		}
	}
	f.Groups[0].MultiValue = true
	f.apply()
	f.function.Store(new(returning(`{"statusCode": 200, "multiValueHeaders": {"set-cookie": ["a=1", "b=2"]}}`)))
	expect(t, "cookies", strings.Join(f.get("/").Header["Set-Cookie"], " "), "a=1 b=2")
}

func TestFunctionFailures(t *testing.T) {
	t.Parallel()
	for _, protocol := range []balancer.Protocol{balancer.HTTP, balancer.HTTPS} { // the second is HTTP/2
		f := startFunction(t, protocol, returning(`{"statusCode": 200}`))
		expectStatus := func(status int, reason string, body io.Reader) {
			t.Helper()
			expect(t, "status", readReply(t, f.open("POST", "/", body)).StatusCode, status)
			expectMatch(t, f.logged(), `"forward" "-" "`+reason+`"`)
		}
		largest := strings.Repeat("a", balancer.MaxFunctionBody)
		expectStatus(200, "-", strings.NewReader(largest))
		expectStatus(413, "LambdaRequestTooLarge", io.MultiReader(strings.NewReader(largest+"a"))) // it has no length
		for _, failure := range []balancer.Failure{balancer.FunctionFailed, balancer.ServiceUnreachable} {
			f.function.Store(new(balancer.Invoker(func(context.Context, balancer.Call) balancer.Result {
				return balancer.Result{Failure: failure}
			})))
			expectStatus(502, string(failure), nil)
		}
		counts := f.proxy.Traffic()["g"]
		expect(t, "user errors", counts.N[stats.LambdaUserErrors], 2)
		expect(t, "internal errors", counts.N[stats.LambdaInternalErrors], 1)
	}

	f := startFunction(t, balancer.HTTP, func(ctx context.Context, _ balancer.Call) balancer.Result {
		<-ctx.Done()
		return balancer.Result{Failure: balancer.ServiceUnreachable}
	})
	f.IdleTimeout = 200 * time.Millisecond
	f.apply()
	for fields, status := range map[string]int{
		"":                            504,
		"Content-Length: 1\r\n":       408,
		"Content-Length: 1048577\r\n": 413,
		"Connection: upgrade\r\nUpgrade: websocket\r\n": 400,
	} {
		expect(t, fields, f.dial().send("GET / HTTP/1.1\r\nHost: a.test\r\n"+fields+"\r\n").reply().StatusCode, status)
	}
	f.Groups[0].Functions = nil // which is all that an older release sees
	f.apply()
	expect(t, "status", f.get("/").StatusCode, 503)
}
