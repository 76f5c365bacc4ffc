package page

import (
	"net/http"
	"net/url"
	"testing"

	"eucad/api/console/ui"
)

func TestMerge(t *testing.T) {
	form := func(fields ...ui.Field) *ui.Form { return &ui.Form{Fields: fields} }
	text := func(value string) ui.Field { return ui.Field{Name: "a", Value: value} }
	box := func(value string) ui.Field { return ui.Field{Name: "a", Type: ui.Checkbox, Value: value} }
	secret := func(version string) ui.Field { return ui.Field{Name: "a", Version: version} }
	for _, tt := range []struct {
		name           string
		shown, current *ui.Form
		posted         []string
		want           string
		conflict       bool
	}{
		{"edited", form(text("1")), form(text("1")), []string{"2"}, "2", false},
		{"left alone", form(text("1")), form(text("3")), []string{"1"}, "3", false},
		{"left alone, with a browser's line breaks", form(text("1\n2")), form(text("3")), []string{"1\r\n2"}, "3", false},
		{"edited by both", form(text("1")), form(text("3")), []string{"2"}, "2", true},
		{"checked by another", form(box("")), form(box("true")), nil, "true", false},
		{"unchecked by another", form(box("true")), form(box("false")), []string{"true"}, "", false},
		{"a secret with a new version", form(secret("1")), form(secret("2")), []string{"mine"}, "mine", true},
		{"added by another", form(), form(text("3")), nil, "3", false},
		{"edited, and removed by another", form(text("1")), form(), []string{"2"}, "2", true},
		{"left alone, and removed by another", form(text("1")), form(), []string{"1"}, "1", false},
	} {
		posted := url.Values{shownInput: {digestsOf(tt.shown)}}
		if tt.posted != nil {
			posted["a"] = tt.posted
		}
		r := &Request{Request: &http.Request{Form: posted, PostForm: posted}}
		if err := r.merge(tt.current); (err != nil) != tt.conflict || r.Text("a") != tt.want {
			t.Errorf("%s: got %q and %v, want %q", tt.name, r.Text("a"), err, tt.want)
		}
	}
}
