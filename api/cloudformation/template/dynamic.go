package template

import (
	"maps"
	"slices"
	"strings"
)

const dynamicPrefix = "{{resolve:"

// Dynamic is a dynamic reference.
type Dynamic struct {
	Service string // ssm, ssm-secure or secretsmanager
	Text    string // the whole {{resolve:...}}

	Name           string // or ARN
	Version        string // a parameter's version number, or a secret's version ID
	JSONKey, Stage string // of a secret
}

// Resolve replaces the dynamic references in a copy of v, or returns v itself if there are none to replace. A reference
// for which resolve returns false stays as it is. Resolved values are not searched for further references.
func Resolve(v any, resolve func(Dynamic) (value string, ok bool, err error)) (any, error) {
	r := resolver{resolve: resolve, budget: maxEval}
	v, _, err := r.value(v)
	return v, err
}

type resolver struct {
	resolve func(Dynamic) (string, bool, error)
	budget  int
}

func (r *resolver) value(v any) (_ any, changed bool, _ error) {
	switch old := v.(type) {
	case string:
		if strings.Contains(old, dynamicPrefix) {
			s, err := r.text(old)
			return s, s != old, err
		}
	case []any:
		for i, item := range old {
			item, differs, err := r.value(item)
			if err != nil {
				return nil, false, err
			}
			if differs {
				if !changed {
					v, changed = slices.Clone(old), true
				}
				v.([]any)[i] = item
			}
		}
	case map[string]any:
		for key, item := range old {
			item, differs, err := r.value(item)
			if err != nil {
				return nil, false, err
			}
			if differs {
				if !changed {
					v, changed = maps.Clone(old), true
				}
				v.(map[string]any)[key] = item
			}
		}
	}
	return v, changed, nil
}

func (r *resolver) text(s string) (string, error) {
	var b strings.Builder
	for {
		before, text, rest := cutDynamic(s)
		if b.WriteString(before); text == "" {
			return b.String(), nil
		}
		d, err := parseDynamic(text)
		if err != nil {
			return "", err
		}
		value, ok, err := r.resolve(d)
		if err != nil {
			return "", err
		}
		if !ok {
			value = text
		}
		if r.budget -= len(value); r.budget < 0 {
			return "", templateError(0, "the values of the dynamic references are too large")
		}
		b.WriteString(value)
		s = rest
	}
}

// cutDynamic splits s around its first dynamic reference. The text is "" if there is none.
func cutDynamic(s string) (before, text, rest string) {
	start := strings.Index(s, dynamicPrefix)
	if start < 0 {
		return s, "", ""
	}
	length := strings.Index(s[start:], "}}")
	if length < 0 {
		return s, "", ""
	}
	end := start + length + len("}}")
	return s[:start], s[start:end], s[end:]
}

// parseDynamic does not quote the reference in its errors, since a NoEcho value may be part of it.
func parseDynamic(text string) (Dynamic, error) {
	service, key, _ := strings.Cut(text[len(dynamicPrefix):len(text)-len("}}")], ":")
	d, fields := Dynamic{Service: service, Text: text}, strings.Split(key, ":")
	nameFields := 1
	if fields[0] == "arn" && len(fields) > 5 && fields[2] == "ssm" {
		nameFields = 6
	} else if fields[0] == "arn" && len(fields) > 6 {
		nameFields = 7
	}
	d.Name = strings.Join(fields[:nameFields], ":")
	var options [4]string
	count := len(fields) - nameFields
	copy(options[:], fields[nameFields:])
	switch service {
	case "ssm", "ssm-secure":
		d.Version = options[0]
		if !consistsOf(d.Name, "_.-/:") || count > 1 || strings.Trim(d.Version, "0123456789") != "" {
			return d, faultf(0, "Incorrect format is used in an SSM reference. Use {{resolve:%s:name:version}}, "+
				"where the version is an optional number.", service)
		}
	case "secretsmanager":
		d.JSONKey, d.Stage, d.Version = options[1], options[2], options[3]
		if d.Name == "" || count > 4 || options[0] != "" && options[0] != "SecretString" {
			return d, faultf(0, "Incorrect format is used in a Secrets Manager reference. Use "+
				"{{resolve:secretsmanager:secret-id:SecretString:json-key:version-stage:version-id}}.")
		}
	default:
		return d, templateError(0, "the service of a dynamic reference must be ssm, ssm-secure or secretsmanager")
	}
	return d, nil
}
