package balancer

import (
	"fmt"
	"net/url"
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

var conditionKinds = [...]struct{ field, config, label, example string }{
	{"host-header", "HostHeaderConfig", "Hosts", "example.com *.example.com"},
	{"path-pattern", "PathPatternConfig", "Paths", "/api/*"},
	{"http-request-method", "HttpRequestMethodConfig", "Methods", "GET HEAD"},
	{"source-ip", "SourceIpConfig", "Source ranges", "10.0.0.0/8"},
	{"query-string", "QueryStringConfig", "Query parameters", "version=2"},
	{"http-header", "HttpHeaderConfig", "Header and its values", "User-Agent: *Firefox*"},
}

// conditionFields returns a field for each kind of condition, filled in from conditionTexts.
func conditionFields(texts map[string]string) (fields []ui.Field) {
	for _, k := range conditionKinds {
		fields = append(fields,
			ui.Field{Name: k.field, Label: k.label, Value: texts[k.field], Help: "For example: " + k.example})
	}
	return fields
}

// conditionTexts returns conditions as addConditions reads them, by field. It fails for regular expressions, values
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
func addConditions(r *page.Request, params url.Values) error {
	found := false
	for i, k := range conditionKinds {
		entered, member := r.Value(k.field), fmt.Sprintf("Conditions.%d.", i+1)
		if entered == "" {
			continue
		}
		params.Set(member+"Field", k.field)
		switch found, member = true, member+k.config; k.field {
		case "query-string":
			for j, pair := range strings.Fields(entered) {
				at := strings.IndexByte(pair, '=') // without one, it is the value of any key
				params.Set(fmt.Sprintf("%s.Values.%d.Key", member, j+1), pair[:max(at, 0)])
				params.Set(fmt.Sprintf("%s.Values.%d.Value", member, j+1), pair[at+1:])
			}
		case "http-header":
			name, values, _ := strings.Cut(entered, ":")
			page.Members(params, member+".Values", strings.Fields(values)).Set(member+".HttpHeaderName", name)
		default:
			page.Members(params, member+".Values", strings.Fields(entered))
		}
	}
	if !found {
		return page.Invalid(conditionKinds[0].field, "Fill in at least one condition.")
	}
	return nil
}
