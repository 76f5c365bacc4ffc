package events

import (
	_ "embed"
	"slices"
	"strings"
	"sync"

	"eucad/api/catalog"
	"eucad/store/cloud"
	"eucad/store/module/events"
)

//go:embed sent.txt
var sentList string

// sent returns the detail types that this cloud sends, by source.
var sent = sync.OnceValue(func() map[string][]string {
	types, source := map[string][]string{}, ""
	for line := range strings.Lines(sentList) {
		if line[0] == '\t' {
			types[source] = append(types[source], strings.TrimSpace(line))
		} else {
			source = strings.TrimSpace(line)
		}
	}
	for _, api := range catalog.All {
		types["aws."+api.Name] = append(types["aws."+api.Name], apiCall)
	}
	return types
})

// checkCanFire refuses a rule whose pattern matches no event of this cloud. AWS accepts it, but there the events exist.
// Its owner would believe that something is watched.
func checkCanFire(r *rule) error {
	sources := r.pattern.Strings("source")
	if sources == nil || slices.ContainsFunc(sources, func(s string) bool { return !strings.HasPrefix(s, "aws.") }) {
		return nil // PutEvents can send anything else
	}
	var admitted, offered []string
	for _, source := range slices.Compact(slices.Sorted(slices.Values(sources))) {
		for _, detailType := range sent()[source] {
			offered = append(offered, detailType)
			if r.pattern.Admits(map[string]string{"source": source, "detail-type": detailType}) {
				admitted = append(admitted, detailType)
			}
		}
	}
	names := r.pattern.Strings("detail", "eventName")
	switch {
	case offered == nil:
		return invalid("The rule could never fire: this cloud sends no events from %s.", cloud.Clip(sources[0]))
	case admitted == nil:
		return invalid("The rule could never fire: the detail types of its sources are: %s.", strings.Join(offered, ", "))
	case r.Bus != events.DefaultBus || r.Disabled: // another bus forwards to it, or its State is yet to come
	case !r.calls.changes && !slices.ContainsFunc(admitted, func(t string) bool { return t != apiCall && t != signIn }):
		return invalid("The rule could never fire: %s sends only calls. Add \"detail-type\": [%q].", sources[0], admitted[0])
	case !r.ReadCalls && names != nil && !slices.Contains(sources, "aws.s3") && !slices.Contains(sources, "aws.ebs") &&
		!slices.ContainsFunc(names, func(name string) bool { return !isRead(name) }):
		return invalid("The rule could never fire: read-only calls need the State %s.", enabledForReads)
	}
	return nil
}
