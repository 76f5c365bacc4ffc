package ui

import "cmp"

// A Confirmation asks before an action that destroys or interrupts something. Every such form is made from one.
type Confirmation struct {
	Verb       string // the button's label: "Delete"
	What       string // follows Verb in the title: "key pairs"
	Title      string // replaces that title
	Parent     Value
	Permission string

	Effect string      // what else happens, and what is kept
	Lead   string      // introduces Items; "This deletes:" by default
	Items  []Value     // the resources that are affected
	Body   []Component // warnings, and resources that stand in the way
	Fields []Field

	// Refused leaves out the button, because the action cannot succeed. Effect or Body says why.
	Refused bool
}

// Page returns the page with the question.
func (c Confirmation) Page() *Page {
	p := &Page{Title: cmp.Or(c.Title, c.Verb+" "+c.What+"?"), Parent: c.Parent, Intro: c.Effect}
	if len(c.Items) > 0 {
		p.Body = []Component{Notice{Tone: Bad, Title: cmp.Or(c.Lead, "This deletes:"), Items: c.Items}}
	}
	p.Body = append(p.Body, c.Body...)
	if !c.Refused {
		p.Form = &Form{Submit: c.Verb, Danger: true, Permission: c.Permission, Fields: c.Fields}
	}
	return p
}
