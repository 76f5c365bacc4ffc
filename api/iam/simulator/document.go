package simulator

import (
	"encoding/json"
	"strings"
	"unicode/utf8"

	"eucad/api/iam/wire"
	"eucad/api/policy"
)

// A Document is a policy with its text and origin.
type Document struct {
	*policy.Policy
	Text string
	ID   string // as in SourcePolicyId
}

// ContextKeys returns the condition keys that the documents read, in the order of their first use.
func ContextKeys(documents []Document) []string {
	var keys keySet
	for _, d := range documents {
		for i := range d.Statements {
			keys.add(d.Statements[i].Keys()...)
		}
	}
	return keys.names
}

// A keySet holds names of condition keys, which are not case-sensitive.
type keySet struct {
	names []string
	seen  map[string]bool
}

func (k *keySet) add(names ...string) {
	if k.seen == nil {
		k.seen = map[string]bool{}
	}
	for _, name := range names {
		if lower := strings.ToLower(name); !k.seen[lower] {
			k.seen[lower], k.names = true, append(k.names, name)
		}
	}
}

// A statement is one statement of a Document.
type statement struct {
	alone     policy.Policy // a policy of only this statement
	reference wire.Statement
}

func (d *Document) split(sourceType string) []statement {
	all, bounds := make([]statement, len(d.Statements)), statementBounds(d.Text)
	for i := range all {
		s := &all[i]
		s.alone, s.reference = *d.Policy, wire.Statement{SourcePolicyId: &d.ID, SourcePolicyType: &sourceType}
		s.alone.Statements = d.Statements[i : i+1]
		if len(bounds) == 2*len(all) {
			s.reference.StartPosition, s.reference.EndPosition = &bounds[2*i], &bounds[2*i+1]
		}
	}
	return all
}

// statementBounds returns the start and the end of each statement of a valid policy, as AWS counts them. A statement
// ends after its closing brace. In a list it starts where the previous token ends, and otherwise after its opening
// brace. Statements are the only objects directly inside a policy's.
func statementBounds(text string) (bounds []wire.Position) {
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()
	var depth int
	var done, line, column int64 = 0, 1, 1
	add := func(offset int64) {
		passed := text[done:offset]
		if last := strings.LastIndexByte(passed, '\n'); last >= 0 {
			line, column, passed = line+int64(strings.Count(passed, "\n")), 1, passed[last+1:]
		}
		done, column = offset, column+int64(utf8.RuneCountInString(passed))
		bounds = append(bounds, wire.Position{Line: new(line), Column: new(column)})
	}
	for {
		before := decoder.InputOffset()
		switch token, err := decoder.Token(); {
		case err != nil:
			return bounds
		case token == json.Delim('{'):
			if depth++; depth == 2 && text[before-1] == '"' {
				add(decoder.InputOffset())
			} else if depth == 2 {
				add(before)
			}
		case token == json.Delim('}'):
			if depth--; depth == 1 {
				add(decoder.InputOffset())
			}
		}
	}
}
