package entity

import (
	"net/url"

	"eucad/api/console/page"
)

// These functions serve the pages that do not call with wire types yet.

// Params returns the parameter that names the entity, and further pairs of names and values.
func (e Ref) Params(pairs ...string) url.Values {
	params := page.Params(pairs...)
	params.Set(string(e.Kind)+"Name", e.Name)
	return params
}

// Step returns a step that calls an action on the entity.
func (e *Entity) Step(text, action string, pairs ...string) Step {
	return Step{Text: text, Action: action, Params: e.Params(pairs...), On: e}
}
