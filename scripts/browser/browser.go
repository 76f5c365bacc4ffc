// Package browser drives the web console in headless Chromium, for tests. Its own tests use the simulator.
//
// Controls are found by their labels and operated by keyboard. A script error, a violation of the content
// security policy, a failed request or a dialog fails the test.
package browser

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"eucad/scripts/tier"
	"eucad/store/base/backoff"
)

// stepTimeout bounds each step. It is long, because guests are emulated and other tests share the machine.
const stepTimeout = 5 * time.Minute

// buildDir is the repository's directory build, as seen from a package in scripts.
const buildDir = "../../build"

// A Browser is one tab of a Chromium that ends with the test.
type Browser struct {
	t      testing.TB
	ctx    context.Context
	axe    string // the source of the accessibility checker
	events events
}

// Start starts a Browser, or skips the test if there is none.
func Start(t testing.TB) *Browser {
	t.Helper()
	path, err := exec.LookPath("chromium")
	if err != nil {
		tier.Missing(t, "chromium is not installed: scripts/test browser installs it")
	}
	axe, err := os.ReadFile(filepath.Join(buildDir, "browser/node_modules/axe-core/axe.min.js"))
	if err != nil {
		tier.Missing(t, "axe-core is not in build/browser: scripts/test browser installs it")
	}
	home, err := os.MkdirTemp("", "chromium")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(home) }) // not t.TempDir, which fails if a child process still writes there
	allocator, stop := chromedp.NewExecAllocator(context.Background(), append(chromedp.DefaultExecAllocatorOptions[:],
		chromedp.ExecPath(path), chromedp.NoSandbox, chromedp.DisableGPU, chromedp.StartTimeout(stepTimeout),
		chromedp.UserDataDir(home), chromedp.Env("HOME="+home, "TMPDIR="+home),
		chromedp.Flag("no-proxy-server", true), // with the next one, it reaches nothing but loopback
		chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost"),
		chromedp.Flag("disable-back-forward-cache", true))...)
	t.Cleanup(stop)
	ctx, cancel := chromedp.NewContext(allocator)
	t.Cleanup(cancel)
	b := &Browser{t: t, ctx: ctx, axe: string(axe)}
	if err := chromedp.Listen(ctx, b.events.note); err != nil {
		t.Fatalf("start Chromium: %v", err)
	}
	t.Cleanup(b.report)
	b.show(desktop)
	return b
}

// run runs an action, and ends the test if it fails.
func run[T any](b *Browser, what string, action chromedp.Action[T]) T {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, stepTimeout)
	defer cancel()
	v, err := chromedp.Run(ctx, action)
	if err != nil {
		b.fatalf("%s: %v", what, err)
	}
	return v
}

// Do runs any action of chromedp.
func (b *Browser) Do(what string, action chromedp.Action[chromedp.Void]) {
	b.t.Helper()
	run(b, what, action)
}

func (b *Browser) fatalf(format string, args ...any) {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, time.Minute)
	defer cancel()
	page, _ := chromedp.Run(ctx, chromedp.Evaluate[string](`location.href + "\n" + document.body.innerText`))
	b.t.Fatalf("%s\nThe page is %s", fmt.Sprintf(format, args...), page)
}

// Eval returns the value of a JavaScript expression, and waits for it if it is a promise.
func Eval[T any](b *Browser, expression string) T {
	b.t.Helper()
	return run(b, expression, chromedp.Evaluate[T](expression, chromedp.EvalAwaitPromise))
}

// Until waits until a JavaScript expression is true, also across navigations.
func (b *Browser) Until(expression string) {
	b.t.Helper()
	b.Repeat(expression, func() {})
}

// retryEvery is how long Repeat waits for the effect of one attempt.
const retryEvery = 10 * time.Second

// Repeat calls attempt, and again now and then, until a JavaScript expression is true.
func (b *Browser) Repeat(expression string, attempt func()) {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, stepTimeout)
	defer cancel()
	var attempted time.Time
	for pause := 20 * time.Millisecond; ; pause = backoff.Next(pause, 20*time.Millisecond, time.Second/2) {
		if time.Since(attempted) > retryEvery {
			attempt()
			attempted = time.Now()
		}
		ok, err := chromedp.Run(ctx, chromedp.Evaluate[bool]("Boolean("+expression+")"))
		if ok {
			return
		}
		if ctx.Err() != nil {
			tier.TimedOut(b.t)
			b.fatalf("not within %s: %s: %v", stepTimeout, expression, err)
		}
		time.Sleep(pause)
	}
}

// quote returns s as a JavaScript string.
func quote(s string) string {
	b, _ := json.Marshal(s) // a string always can be
	return string(b)
}

// Await waits until an element that matches a CSS selector has a text.
func (b *Browser) Await(selector, text string) {
	b.t.Helper()
	b.Until(fmt.Sprintf("[...document.querySelectorAll(%s)].some(e => e.textContent.includes(%s))",
		quote(selector), quote(text)))
}

// Has checks that the page shows these texts now.
func (b *Browser) Has(texts ...string) {
	b.t.Helper()
	shown := Eval[string](b, "document.body.textContent")
	for _, text := range texts {
		if !strings.Contains(shown, text) {
			b.fatalf("want the text %q", text)
		}
	}
}

// Path returns the path and the query of the page's URL.
func (b *Browser) Path() string {
	b.t.Helper()
	return Eval[string](b, "location.pathname + location.search")
}

// Open loads a URL, or a path on the current origin.
func (b *Browser) Open(url string) {
	b.t.Helper()
	if strings.HasPrefix(url, "/") {
		url = Eval[string](b, "location.origin") + url
	}
	b.Do("open "+url, chromedp.Navigate(url))
}

// focus focuses the last visible and enabled control with a label. Failing that, it opens the menu that has one.
func (b *Browser) focus(selector, label string) {
	b.t.Helper()
	if !Eval[bool](b, fmt.Sprintf(`(() => {
		const label = e => e.ariaLabel ?? (e.labels?.[0] ?? e).textContent.replace("(optional)", "").trim();
		const all = [...document.querySelectorAll(%s)].filter(e => label(e) === %s && !e.disabled && !e.ariaDisabled);
		const visible = () => all.findLast(e => e.checkVisibility());
		if (!visible()) all.find(e => e.matches("#menu details a"))?.closest("details").firstElementChild.click();
		const e = visible();
		e?.focus();
		e?.select?.();
		return document.activeElement === e;
	})()`, quote(selector), quote(label))) {
		b.fatalf("there is no usable %s with the label %q", selector, label)
	}
}

// Press operates a link or a button that does not load a page.
func (b *Browser) Press(label string) {
	b.t.Helper()
	b.focus("a, button", label)
	b.Type(kb.Enter)
}

// Follow operates a link or a button, and waits for the page that it leads to.
func (b *Browser) Follow(label string) {
	b.t.Helper()
	Eval[bool](b, "window.left = true")
	b.Press(label)
	b.Until(`!window.left && document.readyState === "complete"`)
}

// Fill replaces the text in a field.
func (b *Browser) Fill(label, text string) {
	b.t.Helper()
	b.focus("input, textarea", label)
	b.Do("fill "+label, command(input.InsertText, input.InsertTextParams{Text: text}))
}

// Choose chooses the first option of a select element that contains a text.
func (b *Browser) Choose(label, text string) {
	b.t.Helper()
	b.focus("select", label)
	if !Eval[bool](b, fmt.Sprintf(`(e => {
		e.selectedIndex = [...e.options].findIndex(o => o.text.includes(%s));
		for (const name of ["input", "change"]) e.dispatchEvent(new Event(name, {bubbles: true}));
		return e.selectedIndex >= 0;
	})(document.activeElement)`, quote(text))) {
		b.fatalf("%q has no option %q", label, text)
	}
}

// Toggle operates a checkbox or a radio button.
func (b *Browser) Toggle(label string) {
	b.t.Helper()
	b.focus("input", label)
	b.Type(" ")
}

// Type presses keys. Enter is "\r".
func (b *Browser) Type(keys string) {
	b.t.Helper()
	b.Do("type "+keys, chromedp.KeyEvent(keys))
}
