// Package resourcemap draws where traffic goes, for the pages of VPCs and load balancers.
//
// A map is a list of lanes. Each lane reads from its sources along labelled arrows to the targets, so no lines cross.
// It is nested HTML lists with a style sheet, so users' text is escaped as everywhere else, and a screen reader gets
// the same order.
package resourcemap

import (
	_ "embed"

	"eucad/api/console/ui"
)

// Styles is the style sheet that a page with a map needs.
const Styles = "resourcemap.css"

//go:embed map.html
var text string

var template = ui.Parse(text)

// A Lane is one row of a map, such as a route table or a listener.
type Lane struct {
	Title, ID string
	Badge     ui.Value
	Actions   []ui.Action

	Sources   []Box
	NoSources string // stands in their place

	Arrows  []Arrow
	Caption string // of the Arrows, for screen readers
	Deep    bool   // leaves more space for arrows that branch again
}

// A Box is a group of cards with a title.
type Box struct {
	Title string
	Cards []Card
}

// A Card shows one resource.
type Card struct {
	Kind    string
	Link    ui.Value
	Lines   []ui.Value
	Badge   ui.Value
	Tone    ui.Tone // of its edge; by default that of the Badge
	Actions []ui.Action
	Members []Card // listed inside it, with only their Link, Lines and Badge
}

// An Arrow leads to a card, from which more arrows can start.
type Arrow struct {
	Prefix string // of the Label, for screen readers
	Label  ui.Value
	To     Card
	Next   []Arrow
}

// Draw returns the map of some lanes.
func Draw(lanes ...Lane) ui.Component { return ui.Custom{Template: template, Data: lanes} }
