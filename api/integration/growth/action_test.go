package growth

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// pageSize is the smallest that EC2 accepts.
const pageSize = 5

var (
	reading  = regexp.MustCompile(`^(BatchGet|Describe|Filter|Get|List|Lookup|Search|Simulate|Test|Validate)`)
	deleting = regexp.MustCompile(`^(Cancel|Delete|Deregister|Detach|Disassociate|Release|Remove|Revoke|Terminate)`)
)

// eachAction calls do with each action that is served, except S3's, which have no model.
func (s *site) eachAction(of *set, do func(generator)) {
	for _, api := range s.FrontEnd().Services() {
		if api.Streaming != nil {
			continue
		}
		m := s.readModel(api.ID)
		for _, action := range api.Served() {
			do(generator{m, of, api.ID, action})
		}
	}
}

// readActions returns the reads of all APIs, with each of their parameters and filters.
func (s *site) readActions() (all []probe) {
	for word, of := range s.probed() {
		s.eachAction(of, func(g generator) {
			if !reading.MatchString(g.action) {
				return
			}
			inputs := g.structures(g.action+"Input", 0)
			for _, m := range g.Structs[g.action+"Input"] {
				if m.Type != "[]Filter" {
					continue
				}
				for _, filter := range g.filters() {
					if word == "first" || !strings.HasSuffix(filter.label, " none") {
						with := maps.Clone(inputs[0].value.(map[string]any))
						with[m.In] = filter.value
						inputs = append(inputs, variant{filter.label, with})
					}
				}
			}
			for i, in := range inputs {
				all = append(all, s.pages(g, in, word, i == 0)...)
			}
		})
		all = append(all, s.readBuckets(of, word)...)
	}
	slices.SortFunc(all, func(a, b probe) int { return strings.Compare(a.name, b.name) })
	return all
}

// pages returns the probe of an input's first small page, and optionally that of its second.
func (s *site) pages(g generator, in variant, word string, second bool) []probe {
	action, whole := g.api+":"+g.action, in.value.(map[string]any)
	name := strings.TrimSpace(action+" "+in.label) + " (" + word + ")"
	if !s.wanted.MatchString(name) {
		return nil
	}
	paged, token := maps.Clone(whole), ""
	for _, m := range g.Structs[g.action+"Input"] {
		least, _ := strconv.Atoi(m.Traits["min"])
		switch {
		case m.isPageToken():
			token = m.In
		case m.isPageSize():
			paged[m.In] = max(pageSize, least)
		}
	}
	r := s.call(g.set.owner, action, paged)
	if r.Code() != "" { // many actions refuse a page size beside IDs
		paged = whole
	}
	all := []probe{{name, func() answer { return s.answer(s.call(g.set.owner, action, paged)) }}}
	next := cmp.Or(r.Field("nextToken"), r.Field("NextToken"), r.Field("NextMarker"), r.Field("Marker"),
		r.Field("PaginationToken"))
	if second && next != "" && token != "" {
		later := maps.Clone(paged)
		later[token] = next
		all = append(all, probe{name + " page 2", func() answer { return s.answer(s.call(g.set.owner, action, later)) }})
	}
	return all
}

// readBuckets returns S3's reads.
func (s *site) readBuckets(of *set, word string) (all []probe) {
	paths := strings.Fields(`/?max-buckets=5 /?prefix=$name /$name?max-keys=5 /$name?list-type=2&max-keys=5
		/$name?list-type=2&prefix=$name /$name?delimiter=%2F&list-type=2&max-keys=5 /$name?max-keys=5&versions=
		/$name?max-uploads=5&uploads= /$name/$name/key /$name/$name/key?acl= /$name/$name/key?tagging=`)
	for subresource := range strings.FieldsSeq(`abac accelerate acl cors encryption lifecycle location logging
		notification object-lock ownershipControls policy policyStatus publicAccessBlock replication requestPayment
		tagging versioning website`) {
		paths = append(paths, "/$name?"+subresource+"=")
	}
	for _, path := range paths {
		parameters := map[string]any{"path": s.expand(of, path)}
		all = append(all, probe{"s3:GET " + path + " (" + word + ")", func() answer {
			return s.answer(s.call(of.owner, "s3:GET", parameters))
		}})
	}
	return all
}

// writeActions changes a set with the calls of testdata/probe, and then with every action that is no read. Deletions
// come last, and are repeated while some succeed, which resolves their dependencies.
func (s *site) writeActions(of *set, write func(probe) answer) {
	for _, l := range readScript(s.t, "probe") {
		if p, isCall := s.prepare(of, l); isCall && write(p).code != "" {
			s.t.Errorf("%s: %s", p.name, s.lastFailure)
		}
	}
	var deletions []probe
	s.eachAction(of, func(g generator) {
		action := g.api + ":" + g.action
		if reading.MatchString(g.action) {
			return
		}
		required := g.structures(g.action+"Input", 0)[0].value.(map[string]any)
		// Models often require none of the members that can name the resource.
		named := maps.Clone(required)
		for _, m := range g.Structs[g.action+"Input"] {
			if all := g.variants(m, 0); g.known(m.Name) != nil && all != nil {
				named[m.In] = all[0].value
			}
		}
		for i, in := range []map[string]any{required, named}[:1+min(len(named)-len(required), 1)] {
			p := probe{action + []string{" (required)", " (named)"}[i], func() answer {
				return s.answer(s.call(of.owner, action, in))
			}}
			switch {
			case !s.wanted.MatchString(p.name):
			case deleting.MatchString(g.action):
				deletions = append(deletions, p)
			default:
				write(p)
			}
		}
	})
	for before := -1; before != len(deletions); {
		before = len(deletions)
		deletions = slices.DeleteFunc(deletions, func(p probe) bool { return write(p).code == "" })
	}
}

// unanswered names the reads of which no probe has succeeded. Those have shown only the cost of a refusal.
func (r *result) unanswered() (gaps []string) {
	codes := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(r.costs)) {
		action, _, _ := strings.Cut(name, " ")
		_, verb, _ := strings.Cut(action, ":")
		if code, seen := codes[action]; reading.MatchString(verb) && (!seen || code != "") {
			codes[action] = r.costs[name].code
		}
	}
	for _, action := range slices.Sorted(maps.Keys(codes)) {
		if codes[action] != "" {
			gaps = append(gaps, "refused "+action+" with "+codes[action])
		}
	}
	return gaps
}
