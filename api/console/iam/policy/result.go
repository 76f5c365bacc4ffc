package policy

import (
	"fmt"
	"slices"
	"strings"

	"eucad/api/console/cache"
	"eucad/api/console/iam/entity"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/iam/wire"
	"eucad/api/query"
)

// maxExcerpt is how many characters of a statement are shown. Some of AWS's have thousands of actions.
const maxExcerpt = 300

func resultSection(s *sources, results []wire.EvaluationResult) ui.Section {
	t := ui.Table{Label: "Results", Columns: []string{"Action", "Decision", "Decided by"}}
	for _, result := range results {
		decision, reasons := ui.Badge("Denied", ui.Bad), []ui.Value(nil)
		if query.Val(result.EvalDecision) == "allowed" {
			decision = ui.Badge("Allowed", ui.Good)
		}
		if missing := result.MissingContextValues; len(missing) > 0 {
			decision.Note = "Depends on context keys that are not set: " + strings.Join(missing, ", ")
		}
		for _, statement := range result.MatchedStatements {
			reasons = append(reasons, s.describe(statement))
		}
		if d := result.PermissionsBoundaryDecisionDetail; d != nil && !query.Val(d.AllowedByPermissionsBoundary) {
			reasons = append(reasons, ui.Text("The permissions boundary does not allow it."))
		}
		if d := result.OrganizationsDecisionDetail; d != nil && !query.Val(d.AllowedByOrganizations) {
			reasons = append(reasons, ui.Text("The operator's policy for the account does not allow it."))
		}
		if reasons == nil {
			reasons = []ui.Value{ui.Text("No statement allows it.")}
		}
		t.Add("", ui.Mono(query.Val(result.EvalActionName)), decision, ui.List(reasons...))
	}
	return ui.Box("Results", t)
}

// sources finds the policies that a simulation's results refer to.
type sources struct {
	r                   *page.Request
	principal, document string
	found               map[string]source // by ID
}

type source struct {
	link     ui.Value
	document string // "" if the user may not read it
}

// describe returns a link to a statement's policy, with the statement's text.
func (s *sources) describe(statement wire.Statement) ui.Value {
	key := query.Val(statement.SourcePolicyId)
	if s.found == nil {
		s.found = map[string]source{}
	}
	found, ok := s.found[key]
	if !ok {
		found = s.find(key)
		s.found[key] = found
	}
	v := found.link
	if start, end := statement.StartPosition, statement.EndPosition; start != nil && end != nil {
		if v.Note = excerpt(found.document, *start, *end); v.Note == "" {
			v.Note = fmt.Sprintf("Line %d, column %d", query.Val(start.Line), query.Val(start.Column))
		}
	}
	return v
}

// find falls back on the policy's ID, because the right to simulate does not include the right to read.
func (s *sources) find(id string) source {
	if strings.HasPrefix(id, "PolicyInputList.") {
		return source{ui.Text("The document below"), s.document}
	}
	if sourceType, _, ok := strings.Cut(id, "_"); ok {
		for _, owner := range s.owners(sourceType) {
			name, ok := strings.CutPrefix(id, sourceType+"_"+owner.Name+"_")
			if !ok {
				continue
			}
			if document, err := owner.InlineDocument(s.r, name); err == nil {
				link := owner.InlineLink(name)
				link.Text += " of the " + sourceType + " " + owner.Name
				return source{link, document}
			}
		}
	}
	used, _ := page.Cached(s.r, "attached policies named "+id, cache.Tables("iam_policy", "iam_entity"),
		func() ([]wire.Policy, error) {
			all, err := s.r.All(&wire.ListPoliciesInput{OnlyAttached: new(true), MaxItems: new(entity.PageSize)},
				func(out *wire.ListPoliciesOutput) []wire.Policy { return out.Policies })
			all = slices.DeleteFunc(all, func(p wire.Policy) bool { return query.Val(p.PolicyName) != id })
			return slices.Clone(all), err
		})
	if len(used) == 1 { // the account's own policy can have the name of one of AWS's
		document, _ := entity.VersionDocument(s.r, *used[0].Arn, *used[0].DefaultVersionId)
		return source{entity.PolicyLink(*used[0].Arn), document}
	}
	return source{link: ui.Text(id)}
}

// owners returns the entities of a type whose inline policies apply to the principal.
func (s *sources) owners(sourceType string) (all []entity.Ref) {
	name := entity.NameOf(s.principal)
	for _, k := range []entity.Kind{entity.User, entity.Group, entity.Role} {
		if k.Noun() == sourceType && strings.Contains(s.principal, ":"+sourceType+"/") {
			return []entity.Ref{k.Named(name)}
		}
	}
	groups, _ := entity.User.Named(name).Memberships(s.r)
	for _, g := range groups {
		all = append(all, g.Ref)
	}
	return all
}

// excerpt returns the text from start to end on one line, or "" if the document has no such positions.
func excerpt(document string, start, end wire.Position) string {
	text := []rune(document)
	offset := func(p wire.Position) (at int) {
		for range query.Val(p.Line) - 1 {
			at += slices.Index(text[at:], '\n') + 1
		}
		return at + int(query.Val(p.Column))
	}
	from, to := offset(start)-1, offset(end)-1
	if from < 0 || from >= to || to > len(text) {
		return ""
	}
	// The start is after the statement's brace, or before the comma that precedes it.
	statement := "{" + strings.TrimPrefix(strings.TrimLeft(string(text[from:to]), ", \t\r\n"), "{")
	line := []rune(strings.Join(strings.Fields(statement), " "))
	if len(line) > maxExcerpt {
		return string(line[:maxExcerpt]) + "…"
	}
	return string(line)
}
