package pattern

import "slices"

// Admits reports whether a document can match whose top-level fields have these values, whatever else it has.
func (p *Pattern) Admits(known map[string]string) bool {
	for _, f := range p.fields {
		if v, ok := known[f.key]; ok && f.values != nil && !f.values.match(v) {
			return false
		}
	}
	return p.or == nil || slices.ContainsFunc(p.or, func(p *Pattern) bool { return p.Admits(known) })
}

// Mentions reports whether p or one of its alternatives tests the field at path.
func (p *Pattern) Mentions(path ...string) bool {
	return slices.ContainsFunc(p.fields, func(f field) bool {
		return f.key == path[0] && (len(path) == 1 || f.nested != nil && f.nested.Mentions(path[1:]...))
	}) || slices.ContainsFunc(p.or, func(p *Pattern) bool { return p.Mentions(path...) })
}
