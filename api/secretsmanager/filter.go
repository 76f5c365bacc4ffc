package secretsmanager

import (
	"iter"
	"maps"
	"slices"
	"strings"
	"unicode"

	"eucad/api/secretsmanager/wire"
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

func matches(secret *sm.Secret, key, value string) bool {
	switch key {
	case "name":
		return strings.HasPrefix(secret.Name, value)
	case "description":
		return hasWords(secret.Description, value)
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
	return false // no secret has a primary region or an owning service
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
