package browser

import (
	"testing"

	"eucad/api/console/ui"
)

// laptop is what the browser's own bars leave of a screen of 1366 × 768.
var laptop = look{name: "laptop", theme: "light", width: 1366, height: 625}

// The longest menu is an operator's. It works by keyboard, and always shows where the user is.
func TestMenuFitsALaptop(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.login("")
	s.show(laptop)
	for _, menu := range (&ui.Viewer{Operator: true}).Menus() {
		last := menu.Entries[len(menu.Entries)-1]
		if Eval[bool](s.Browser, `!document.querySelector("#menu [open] [aria-label=`+menu.Title+`]")`) {
			s.focus("summary", menu.Title)
			s.Type("\r")
		}
		s.Until(`document.querySelectorAll("#menu [open]").length === 1`)
		s.Follow(last.Label)
		s.Await("#menu [open] [aria-current]", last.Label)
		bottom := Eval[float64](s.Browser, `document.querySelector("#menu > div").getBoundingClientRect().bottom + scrollY`)
		if bottom > float64(laptop.height) {
			t.Errorf("with %s open, the menu ends at %.0f pixels, below the window's %d", menu.Title, bottom, laptop.height)
		}
	}
}

func TestManual(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.login(s.Root.Account)
	s.Open("/vpcs/create")
	s.Follow("Help")
	if got := s.Path(); got != "/manual/docs/use/vpc.md" {
		t.Errorf("Help leads to %s", got)
	}
	s.Inspect("manual-guide")
	s.Open("/manual/README.md")
	s.Until(`document.querySelector(".manual img") && [...document.images].every(i => i.naturalWidth > 0)`)
}
