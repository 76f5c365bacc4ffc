package worker

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"maps"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"
)

// An installed interpreter is looked up once, because a version manager's wrapper costs more than a test.
type installed struct{ runtime, path string }

func lookUp(args ...string) func() installed {
	return sync.OnceValue(func() installed {
		out, _ := exec.Command(args[0], args[1:]...).Output()
		runtime := strings.TrimSpace(string(out))
		path, _ := findInterpreter(runtime)
		return installed{runtime, path}
	})
}

var (
	hostPython = lookUp("python3", "-ISc", `import sys; print("python%d.%d" % sys.version_info[:2])`)
	hostNode   = lookUp("node", "-p", "`nodejs${parseInt(process.versions.node)}.x`")
	hostShell  = installed{"provided.al2023", "/bin/sh"}
)

type fixture struct {
	*testing.T
	Client
	worker *Worker
	Call
}

func newFixture(t *testing.T, with installed) *fixture {
	if with.path == "" {
		t.Skip("the interpreter is not installed")
	}
	rt, stop := Local(t.TempDir(), "AWS_ENDPOINT_URL=http://simulator")
	t.Cleanup(stop)
	w := rt.(inProcess).handler.(*Worker)
	w.config.Interpreter = func(string) (string, error) { return with.path, nil }
	return &fixture{t, NewClient(rt), w, Call{Process: Process{0, "stream", Credentials{"key", "secret", "token"}},
		RequestID: "id", InvokedARN: "arn", TraceID: "Root=1", ClientContext: `{"custom":{"a":1}}`, Timeout: time.Minute}}
}

// load sends the code and the layers, each as pairs of names and contents.
func (f *fixture) load(runtime string, archives ...[]string) *fixture {
	f.Helper()
	var r []io.Reader
	for _, files := range archives {
		r = append(r, bytes.NewReader(archive(files...)))
	}
	err := f.Load(f.Context(), Function{Name: "name", Version: "7", Runtime: runtime, Handler: "index.handler",
		Region: "region", LogGroup: "group", MemoryMiB: 512, TmpMiB: 512, Env: map[string]string{"OWN": "own"},
		Inline: true}, r[0], r[1:]...)
	if err != nil {
		f.Fatal(err)
	}
	return f
}

func load(t *testing.T, with installed, archives ...[]string) *fixture {
	t.Helper()
	return newFixture(t, with).load(with.runtime, archives...)
}

// want sends event as a JSON string, and matches the payload and the log with patterns. A failure's payload starts
// with "!", and each event of the log ends with "¶".
func (f *fixture) want(event, payload, log string) Result {
	f.Helper()
	f.Payload, _ = json.Marshal(event)
	var events strings.Builder
	r, err := f.Invoke(f.Context(), f.Call, func(text string) { events.WriteString(text + "¶") })
	if err != nil {
		f.Fatal(err)
	}
	got := map[bool]string{true: "!"}[r.Failed] + string(r.Payload)
	if !regexp.MustCompile("(?s)^" + payload + "$").MatchString(got) {
		f.Errorf("%s: payload = %.500s, want %s", event, got, payload)
	}
	if tail := events.String()[max(events.Len()-2000, 0):]; !regexp.MustCompile("(?s)" + log).MatchString(tail) {
		f.Errorf("%s: log = %q, want %s", event, tail, log)
	}
	return r
}

const (
	timestamp = `\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z`

	evalPython = "import logging, os, time\ndef handler(event, c):\n  return eval(event)\n"
)

func TestPython(t *testing.T) {
	t.Parallel()
	f := load(t, hostPython(), []string{"index.py", evalPython},
		[]string{"python/layer.py", "n = 1"}, []string{"python/layer.py", "n = 2"})
	cold := f.want(`[c.function_name, c.function_version, c.aws_request_id, c.invoked_function_arn, c.log_stream_name,
		c.memory_limit_in_mb, c.client_context.custom, c.get_remaining_time_in_millis() > 0]`,
		`\["name", "7", "id", "arn", "stream", "512", {"a": 1}, true\]`, "^$")
	warm := f.want(`" ".join(os.environ[n] for n in "OWN AWS_SESSION_TOKEN _X_AMZN_TRACE_ID AWS_ENDPOINT_URL".split())`,
		`"own token Root=1 http://simulator"`, "")
	if cold.Init == 0 || warm.Init != 0 {
		t.Errorf("Init = %v and then %v, want it only for the first call", cold.Init, warm.Init)
	}
	f.TraceID = ""
	f.want(`os.getenv("_X_AMZN_TRACE_ID")`, "null", "")
	f.want(`__import__("layer").n`, "2", "")
	f.want(`__import__("decimal").Decimal("1.5")`, `1\.5`, "")
	f.want(`logging.warning("a\nb") or print("c", end="")`, "null", `^\[WARNING\]\t`+timestamp+`\tid\ta\nb\n¶c¶$`)
	f.want(`1/0`, `!{"errorMessage": "division by zero", "errorType": "ZeroDivisionError", "requestId": "id", `+
		`"stackTrace": \["  File .*index.py.*`, `^\[ERROR\] ZeroDivisionError: division by zero\nTraceback[^¶]*¶$`)
	f.want(`os`, `!.*Object of type module is not JSON serializable.*"Runtime.MarshalError".*`, "")
	f.want(`b"x" * 7000000`, `!.*"Function.ResponseSizeTooLarge"}`, "")
	f.want(`len([print("x" * 999999) for _ in range(18)])`, "18", `x¶\[WARN\] Dropped 1\d{6} bytes of output.*\n¶$`)
	f.want(`print("again")`, "null", "^again\n¶$")
	f.want(`print("last words") or os._exit(3)`,
		`!{"errorMessage":"RequestId: id Error: Runtime exited with error: exit status 3",.*ExitError"}`, "last words")
}

func TestProcesses(t *testing.T) {
	t.Parallel()
	f := newFixture(t, hostPython())
	if err := f.worker.Prestart(hostPython().runtime, 512); err != nil {
		t.Fatal(err)
	}
	spare := f.worker.spare
	f.load(hostPython().runtime, []string{"index.py", evalPython})
	const count = `globals().setdefault("calls", []).append(1) or [len(calls), c.log_stream_name]`
	f.want(count, `\[1, "stream"\]`, "")
	s, _ := f.worker.slot(0)
	if s.freeze(); s.process != spare {
		t.Error("the first call did not use the spare")
	}
	f.want(count, `\[2, "stream"\]`, "")
	f.Process.LogStream = "new"
	f.want(count, `\[1, "new"\]`, "")

	// The log arrives during the call. Meanwhile another slot is free, and the end of the context ends the process.
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	f.Payload = []byte(`"print('waiting') or time.sleep(600)"`)
	_, err := f.Invoke(ctx, f.Call, func(string) {
		other := *f
		other.Process.Slot = 1
		other.want(count, `\[1, "new"\]`, "")
		cancel()
	})
	if err == nil {
		t.Error("a canceled call succeeded")
	}
	f.want(count, `\[1, "new"\]`, "")

	f.Timeout = 50 * time.Millisecond
	if r := f.want("time.sleep(600)", `!.*Task timed out after 0.05 seconds.*"Sandbox.Timedout"}`, ""); !r.TimedOut {
		t.Error("TimedOut is not set")
	}
}

func TestNode(t *testing.T) {
	t.Parallel()
	f := load(t, hostNode(), []string{"package.json", `{"type": "module"}`, "index.js",
		`import layer from "layer"; await 1; export const handler = async (event, c) => eval(event);`},
		[]string{"nodejs/node_modules/layer/index.js", "module.exports = 5;"})
	f.want(`[c.functionName, c.awsRequestId, c.clientContext.custom, process.env._X_AMZN_TRACE_ID, layer]`,
		`\["name","id",{"a":1},"Root=1",5\]`, "^$")
	f.want(`console.warn("a\n%d", 1)`, "null", "^"+timestamp+`\tid\tWARN\ta\n1\n¶$`)
	f.want(`event.length /*`+strings.Repeat("é", 200_000)+"*/", "200017", "")
	f.want(`throw new RangeError("no")`, `!{"errorType":"RangeError","errorMessage":"no","trace":\["RangeError: no",.*`,
		"\tERROR\tInvoke Error \t{")
	f.want(`1n`, `!{"errorType":"Runtime.MarshalError".*`, "")
	f.want(`new Promise(() => {})`, `(null|!{"errorType":"Runtime.NodeJsExit".*)`, "")
	f.want(`Promise.reject("lost"); new Promise((r) => setTimeout(r, 60000))`,
		`!{"errorType":"Runtime.UnhandledPromiseRejection","errorMessage":"lost".*`, "")
	f.want(`layer`, "5", "")
}

func TestNodeCallback(t *testing.T) {
	t.Parallel()
	f := load(t, hostNode(), []string{"index.js",
		`exports.handler = (event, c, callback) => { callback(null, event); setTimeout(console.log, 20, "late"); };`})
	if versionOf(hostNode().runtime) >= "24" {
		f.want("x", `!{"errorType":"Runtime.CallbackHandlerDeprecated".*`, "")
	} else {
		f.want("x", `"x"`, "late")
	}
}

func TestInitErrors(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		with             installed
		name, code, want string
	}{
		{hostPython(), "other.py", "", "Runtime.ImportModuleError"},
		{hostPython(), "index.py", "(", "Runtime.UserCodeSyntaxError"},
		{hostPython(), "index.py", "", "Runtime.HandlerNotFound"},
		{hostNode(), "index.js", `require("absent")`, "Runtime.ImportModuleError"},
		{hostNode(), "index.mjs", "(", "Runtime.UserCodeSyntaxError"},
		{hostNode(), "index.cjs", "", "Runtime.HandlerNotFound"},
		{hostShell, "other", "", "Runtime.InvalidEntrypoint"},
		{hostShell, "bootstrap", "no program", "Runtime.InvalidEntrypoint"},
		{hostShell, "bootstrap", "#!/bin/sh\n", "Runtime.ExitError"},
	} {
		t.Run(tt.name+" "+tt.want, func(t *testing.T) {
			t.Parallel()
			load(t, tt.with, []string{tt.name, tt.code}).want("", `!.*"errorType": ?"`+tt.want+`".*`, "")
		})
	}
}

func TestBootstrapWithWindowsLineEndings(t *testing.T) {
	t.Parallel()
	r := load(t, hostShell, []string{"bootstrap", "#!/bin/sh\r\n"}).want("", `!.*Windows line endings.*`, "")
	if !strings.HasPrefix(r.Crash, "Runtime.InvalidEntrypoint: ") {
		t.Errorf("the line for the log = %q", r.Crash)
	}
}

// This runtime is in a layer, and exits after each call.
func TestProvided(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("curl"); err != nil {
		t.Skip(err)
	}
	f := load(t, hostShell, nil, []string{"bootstrap", `#!/bin/sh
		api=http://$AWS_LAMBDA_RUNTIME_API/2018-06-01/runtime/invocation
		event=$(curl -s "$api/next")
		curl -s -d "" "$api/other/response" >&2
		curl -s -o /dev/null -d "$_HANDLER $event" "$api/id/response"`})
	f.want("one", `index.handler "one"`, "InvalidRequestID")
	f.want("two", `index.handler "two"`, "InvalidRequestID")
}

func TestRefusals(t *testing.T) {
	t.Parallel()
	f := newFixture(t, hostPython())
	f.worker.config.Interpreter = findInterpreter
	if _, err := f.Invoke(t.Context(), f.Call, nil); err == nil || !strings.Contains(err.Error(), "no function") {
		t.Errorf("Invoke before Load = %v", err)
	}
	err := f.Load(t.Context(), Function{Runtime: "python3.1"}, bytes.NewReader(archive()))
	if want := "needs python3.1, but this host's python3 is " + hostPython().runtime; err == nil ||
		!strings.Contains(err.Error(), want) {
		t.Errorf("Load = %v, want %q", err, want)
	}
	f.load(hostShell.runtime, nil)
	if f.Load(t.Context(), Function{Runtime: hostShell.runtime}, bytes.NewReader(archive())) == nil {
		t.Error("a second function was loaded")
	}
}

func TestJSONLogs(t *testing.T) {
	t.Parallel()
	start := func(with installed, files ...string) *fixture {
		f := newFixture(t, with)
		maps.Copy(f.worker.config.Env, map[string]string{"AWS_LAMBDA_LOG_FORMAT": "JSON", "AWS_LAMBDA_LOG_LEVEL": "INFO"})
		return f.load(with.runtime, files)
	}
	start(hostPython(), "index.py", evalPython).want(`logging.info("a\n%d", 1, extra={"user": 7})`, "null",
		`^{"timestamp": "[^"]+", "level": "INFO", "message": "a\\n1", "logger": "root", "requestId": "id", "user": 7}\n¶$`)
	start(hostNode(), "index.js", `exports.handler = async (text) => console.warn({ text });`).want("a\nb", "null",
		`^{"timestamp":"`+timestamp+`","level":"WARN","requestId":"id","message":{"text":"a\\nb"}}\n¶$`)
}
