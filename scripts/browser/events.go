package browser

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
)

// command returns an action that sends a command of the DevTools protocol.
func command[P, R any](c cdp.Command[P, R], params P) chromedp.Action[chromedp.Void] {
	return chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
		_, err := chromedp.Call(ctx, c, params)
		return err
	})
}

// events collects what the browser reports.
type events struct {
	mu       sync.Mutex
	problems []string
	received int64 // bytes
}

func (e *events) note(event any) {
	e.mu.Lock()
	defer e.mu.Unlock()
	add := func(format string, args ...any) { e.problems = append(e.problems, fmt.Sprintf(format, args...)) }
	switch v := event.(type) {
	case *network.EventLoadingFinished:
		e.received += int64(v.EncodedDataLength)
	case *network.EventResponseReceived:
		if v.Response.Status >= http.StatusBadRequest {
			add("status %d: %s", v.Response.Status, v.Response.URL)
		}
	case *network.EventLoadingFailed:
		if !v.Canceled {
			add("connection: %s", v.ErrorText)
		}
	case *network.EventWebSocketFrameError:
		add("connection: %s", v.ErrorMessage)
	case *runtime.EventExceptionThrown:
		add("exception: %s", describe(v.ExceptionDetails))
	case *runtime.EventConsoleAPICalled:
		var text string
		for _, arg := range v.Args {
			text += string(arg.Value) + arg.Description
		}
		// htmx also logs an update that a navigation has cancelled. Real failures are noted above.
		if v.Type == "error" && !strings.Contains(text, "Failed to fetch") {
			add("logged: %s", text)
		}
	case *log.EventEntryAdded:
		if v.Entry.Level == "error" && v.Entry.Source != "network" {
			add("%s: %s: %s", v.Entry.Source, v.Entry.URL, v.Entry.Text)
		}
	case *page.EventJavascriptDialogOpening:
		add("dialog: %s", v.Message)
	}
}

// Expect forgets the problems so far that start with prefix, such as "status 422" or "connection".
func (b *Browser) Expect(prefix string) {
	b.events.mu.Lock()
	defer b.events.mu.Unlock()
	b.events.problems = slices.DeleteFunc(b.events.problems, func(p string) bool { return strings.HasPrefix(p, prefix) })
}

// Received returns how many bytes the browser has received, with headers.
func (b *Browser) Received() int64 {
	b.events.mu.Lock()
	defer b.events.mu.Unlock()
	return b.events.received
}

func (b *Browser) report() {
	b.events.mu.Lock()
	defer b.events.mu.Unlock()
	for _, p := range slices.Compact(b.events.problems) {
		b.t.Errorf("Chromium reports: %s", p)
	}
}

func describe(d *runtime.ExceptionDetails) string {
	if d.Exception == nil {
		return d.Text
	}
	return d.Exception.Description
}
