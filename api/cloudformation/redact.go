package cloudformation

import (
	"cmp"
	"slices"
	"strings"

	"eucad/api/cloudformation/resource"
	"eucad/api/cloudformation/template"
	"eucad/store/cloud"
)

const (
	mask = "****"

	// A shorter secret is masked only where it is a whole value. In messages it would match by chance, and so be revealed.
	minEmbeddedSecret = 4

	unknownValue = "{{changeSet:KNOWN_AFTER_APPLY}}"
)

// A redactor masks a stack's secrets. Its zero value masks nothing. Only add must not run concurrently.
type redactor struct {
	secrets  map[string]bool
	replacer *strings.Replacer
}

func (r *redactor) add(secrets []string) {
	before := len(r.secrets)
	for _, s := range secrets {
		if r.secrets == nil {
			r.secrets = map[string]bool{}
		}
		quoted := resource.JSON([]string{s})
		for _, form := range []string{s, strings.TrimSuffix(cloud.Clip(s), "…"), quoted[2 : len(quoted)-2]} {
			if form != "" {
				r.secrets[form] = true
			}
		}
	}
	if len(r.secrets) == before {
		return
	}
	var long, pairs []string
	for s := range r.secrets {
		if len(s) >= minEmbeddedSecret {
			long = append(long, s)
		}
	}
	slices.SortFunc(long, func(a, b string) int { return cmp.Or(len(b)-len(a), strings.Compare(a, b)) })
	for _, s := range long {
		pairs = append(pairs, s, mask)
	}
	r.replacer = strings.NewReplacer(pairs...)
}

func (r *redactor) text(s string) string {
	switch {
	case r.replacer == nil:
		return s
	case r.secrets[s]:
		return mask
	}
	return r.replacer.Replace(s)
}

// value returns a copy of v that can be shown.
func (r *redactor) value(v any) any {
	switch v := v.(type) {
	case template.Unknown:
		return unknownValue
	case []any:
		list := make([]any, len(v))
		for i := range v {
			list[i] = r.value(v[i])
		}
		return list
	case resource.Values, map[string]any:
		members := map[string]any{}
		for name, member := range resource.AsValues(v) {
			members[r.text(name)] = r.value(member)
		}
		return members
	}
	if s, ok := template.Text(v); ok && r.text(s) != s {
		return r.text(s)
	}
	return v
}

// json returns v as text that can be shown.
func (r *redactor) json(v any) string { return resource.JSON(r.value(v)) }

// reveals reports whether a value contains a secret.
func (r *redactor) reveals(v any) bool {
	return r.replacer != nil && r.json(v) != new(redactor).json(v)
}
