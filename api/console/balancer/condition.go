package balancer

import (
	"slices"
	"strings"

	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/elbv2/wire"
	"eucad/api/query"
)

const aboutConditions = "A request must meet every condition that you fill in. Separate alternatives with spaces."

func showConditions(conditions []wire.RuleCondition) (list ui.Value) {
	add := func(subject string, values []string) {
		if len(values) > 0 {
			list.Items = append(list.Items, ui.Text(subject+" "+strings.Join(values, " or ")))
		}
	}
	for _, c := range conditions {
		host, path, header := query.Val(c.HostHeaderConfig), query.Val(c.PathPatternConfig), query.Val(c.HttpHeaderConfig)
		add("Host is", host.Values)
		add("Host matches", host.RegexValues)
		add("Path is", path.Values)
		add("Path matches", path.RegexValues)
		add("Header "+query.Val(header.HttpHeaderName)+" is", header.Values)
		add("Header "+query.Val(header.HttpHeaderName)+" matches", header.RegexValues)
		add("Method is", query.Val(c.HttpRequestMethodConfig).Values)
		add("Source is in", query.Val(c.SourceIpConfig).Values)
		var pairs []string
		for _, p := range query.Val(c.QueryStringConfig).Values {
			pairs = append(pairs, strings.TrimPrefix(query.Val(p.Key)+"="+query.Val(p.Value), "="))
		}
		add("Query has", pairs)
	}
	return list
}

var conditionKinds = [...]struct{ field, label, example string }{
	{"host-header", "Hosts", "example.com *.example.com"},
	{"path-pattern", "Paths", "/api/*"},
	{"http-request-method", "Methods", "GET HEAD"},
	{"source-ip", "Source ranges", "10.0.0.0/8"},
	{"query-string", "Query parameters", "version=2"},
	{"http-header", "Header and its values", "User-Agent: *Firefox*"},
}

// conditionFields returns a field for each kind of condition, filled in from conditionTexts.
func conditionFields(texts map[string]string) (fields []ui.Field) {
	for _, k := range conditionKinds {
		fields = append(fields,
			ui.Field{Name: k.field, Label: k.label, Value: texts[k.field], Help: "For example: " + k.example})
	}
	return fields
}

// conditionTexts returns conditions as parseCondition reads them, by field. It fails for regular expressions, values
// with spaces, and several conditions of one kind.
func conditionTexts(conditions []wire.RuleCondition) (texts map[string]string, ok bool) {
	texts = map[string]string{}
	for _, c := range conditions {
		host, path, header := query.Val(c.HostHeaderConfig), query.Val(c.PathPatternConfig), query.Val(c.HttpHeaderConfig)
		values := slices.Concat(host.Values, path.Values, header.Values, query.Val(c.HttpRequestMethodConfig).Values,
			query.Val(c.SourceIpConfig).Values)
		for _, p := range query.Val(c.QueryStringConfig).Values {
			key, value := query.Val(p.Key), query.Val(p.Value)
			if strings.Contains(key, "=") {
				return nil, false
			}
			if key != "" || strings.Contains(value, "=") {
				value = key + "=" + value
			}
			values = append(values, value)
		}
		text := strings.Join(values, " ")
		if texts[*c.Field] != "" || len(host.RegexValues)+len(path.RegexValues)+len(header.RegexValues) > 0 ||
			!slices.Equal(strings.Fields(text), values) {
			return nil, false
		}
		if texts[*c.Field] = text; header.HttpHeaderName != nil {
			texts[*c.Field] = *header.HttpHeaderName + ": " + text
		}
	}
	return texts, true
}

// addConditions adds those of the posted form to params.
func postedConditions(r *page.Request) (all []wire.RuleCondition, _ error) {
	for _, k := range conditionKinds {
		if entered := r.Value(k.field); entered != "" {
			all = append(all, parseCondition(k.field, entered))
		}
	}
	if all == nil {
		return nil, page.Invalid(conditionKinds[0].field, "Fill in at least one condition.")
	}
	return all, nil
}

func parseCondition(field, text string) wire.RuleCondition {
	c, values := wire.RuleCondition{Field: &field}, strings.Fields(text)
	switch field {
	case "host-header":
		c.HostHeaderConfig = &wire.HostHeaderConditionConfig{Values: values}
	case "path-pattern":
		c.PathPatternConfig = &wire.PathPatternConditionConfig{Values: values}
	case "http-request-method":
		c.HttpRequestMethodConfig = &wire.HttpRequestMethodConditionConfig{Values: values}
	case "source-ip":
		c.SourceIpConfig = &wire.SourceIpConditionConfig{Values: values}
	case "query-string":
		c.QueryStringConfig = new(wire.QueryStringConditionConfig)
		for _, pair := range values {
			at := strings.IndexByte(pair, '=') // without one, it is the value of any key
			c.QueryStringConfig.Values = append(c.QueryStringConfig.Values,
				wire.QueryStringKeyValuePair{Key: new(pair[:max(at, 0)]), Value: new(pair[at+1:])})
		}
	case "http-header":
		name, rest, _ := strings.Cut(text, ":")
		c.HttpHeaderConfig = &wire.HttpHeaderConditionConfig{HttpHeaderName: &name, Values: strings.Fields(rest)}
	}
	return c
}
