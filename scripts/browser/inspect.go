package browser

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
)

// A look is a theme and a window size.
type look struct {
	name, theme   string
	width, height int64
	rules         string // axe's option runOnly
}

// The other looks run only the rules whose results they can change, because axe takes its time.
var (
	desktop = look{"light", "light", 1280, 880,
		`["wcag2a", "wcag2aa", "wcag21a", "wcag21aa", "wcag22aa", "best-practice"]`}
	dark  = look{"dark", "dark", 1280, 880, `["color-contrast", "link-in-text-block"]`}
	phone = look{"phone", "light", 390, 800, `["target-size", "scrollable-region-focusable"]`}
)

// ScreenshotDir is where Inspect saves its screenshots, as NAME-light.png, NAME-dark.png and NAME-phone.png.
const ScreenshotDir = buildDir + "/screenshots"

func (b *Browser) show(l look) {
	b.t.Helper()
	b.Do("emulate "+l.name, chromedp.Steps(chromedp.EmulateViewport(l.width, l.height),
		command(emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
			Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: l.theme}}})))
	Eval[bool](b, "new Promise(done => requestAnimationFrame(() => requestAnimationFrame(() => done(true))))")
}

// Inspect checks the page in both themes and at a phone's width, and saves a screenshot of each. A serious
// finding of axe, injected markup or a page that is wider than the window fails the test.
func (b *Browser) Inspect(name string) {
	b.t.Helper()
	b.inspect(name, phone, dark, desktop)
}

// Check is Inspect in the light theme and without screenshots, which takes a fraction of the time.
func (b *Browser) Check() {
	b.t.Helper()
	b.inspect("", phone, desktop)
}

func (b *Browser) inspect(name string, looks ...look) {
	b.t.Helper()
	b.Until(`[...document.querySelectorAll(".plot")].every(p => p.querySelector("canvas"))`)
	b.Do("load axe", chromedp.Evaluate[chromedp.Void](b.axe))
	// An update in the middle of axe's run would leave it with elements that are gone.
	Eval[bool](b, `document.addEventListener("htmx:before:response", window.hold = e => e.preventDefault()), true`)
	if err := os.MkdirAll(ScreenshotDir, 0o755); err != nil {
		b.t.Fatal(err)
	}
	for _, l := range looks {
		b.show(l)
		for _, finding := range Eval[[]string](b, fmt.Sprintf(findings, l.rules)) {
			b.t.Errorf("%s (%s): %s", b.Path(), l.name, finding)
		}
		if name == "" {
			continue
		}
		png := run(b, "take a screenshot", chromedp.FullScreenshot(100))
		if err := os.WriteFile(filepath.Join(ScreenshotDir, name+"-"+l.name+".png"), png, 0o644); err != nil {
			b.t.Fatal(err)
		}
	}
	Eval[bool](b, `document.removeEventListener("htmx:before:response", window.hold), true`)
}

// findings is a script that returns what is wrong with the page. The element hostile is consoletest.Hostile's.
// A form's sticky buttons are measured at its end, because they pass close to every field as the page scrolls.
const findings = `(buttons => {
	buttons?.setProperty("position", "static");
	return axe.run({runOnly: %s, preload: false, resultTypes: ["violations"]})
		.finally(() => buttons?.removeProperty("position"));
})(document.querySelector(".form:has(h2) > .actions")?.style).then(({violations}) => [
	...violations.filter(v => ["serious", "critical"].includes(v.impact))
		.map(v => v.id + ": " + v.nodes[0].html + ": " + v.nodes[0].failureSummary),
	...document.querySelector("hostile") ? ["a tenant's text has become markup"] : [],
	...document.documentElement.scrollWidth > innerWidth ? ["the page is wider than the window"] : [],
	...[...document.querySelectorAll(".scroll")].filter(e => innerWidth >= 1280 && e.scrollWidth > e.clientWidth)
		.map(e => "a table scrolls sideways by " + (e.scrollWidth - e.clientWidth) + " pixels"),
])`
