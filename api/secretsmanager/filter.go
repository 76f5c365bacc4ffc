package secretsmanager

import (
	"iter"
	"maps"
	"slices"
	"strings"
	"unicode"

	"eucad/api/secretsmanager/wire"
	"eucad/store"
	sm "eucad/store/module/secretsmanager"
)

// passes reports whether, in each filter, a secret matches one of the values and none of those that begin with "!".
func passes(secret *sm.Secret, filters []wire.Filter) bool {
	for _, f := range filters {
		var wanted, found bool
		for _, value := range f.Values {
			value, negated := strings.CutPrefix(value, "!")
			match := matches(secret, *f.Key, value)
			if negated && match {
				return false
			}
			wanted, found = wanted || !negated, found || match
		}
		if wanted && !found {
			return false
		}
	}
	return true
}

// narrow tells a selection where the secrets that pass the filters are. Words and negated values have no index.
func narrow(s *store.Selection[sm.Secret], filters []wire.Filter) {
	for _, f := range filters {
		wanted := slices.DeleteFunc(slices.Clone(f.Values), func(v string) bool { return strings.HasPrefix(v, "!") })
		if len(wanted) == 0 {
			continue
		}
		switch *f.Key {
		case "name":
			s.StartsWith(sm.NameIndex, wanted...)
		case "tag-key":
			s.HasTermPrefix(store.Prefixed(sm.TagKeyTerm, wanted)...)
		case "tag-value":
			s.HasTermPrefix(store.Prefixed(sm.TagValueTerm, wanted)...)
		case "description", "owning-service", "all":
		default:
			s.Nothing()
		}
	}
}

func matches(secret *sm.Secret, key, value string) bool {
	switch key {
	case "name":
		return strings.HasPrefix(secret.Name, value)
	case "description":
		return hasWords(secret.Description, value)
	case "owning-service":
		return secret.Owner.Service != "" && strings.HasPrefix(secret.Owner.Service, value)
	case "tag-key":
		return anyBegins(maps.Keys(secret.Tags), value)
	case "tag-value":
		return anyBegins(maps.Values(secret.Tags), value)
	case "all":
		texts := []string{secret.Name, secret.Description}
		for key, value := range secret.Tags {
			texts = append(texts, key, value)
		}
		return hasWords(strings.Join(texts, " "), value)
	}
	return false // no secret has a primary region
}

func anyBegins(texts iter.Seq[string], prefix string) bool {
	for text := range texts {
		if strings.HasPrefix(text, prefix) {
			return true
		}
	}
	return false
}

// hasWords reports whether each word of search begins a word of text, ignoring case.
func hasWords(text, search string) bool {
	separates := func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }
	words := func(s string) []string { return strings.FieldsFunc(strings.ToLower(s), separates) }
	all := slices.Values(words(text))
	return !slices.ContainsFunc(words(search), func(word string) bool { return !anyBegins(all, word) })
}
