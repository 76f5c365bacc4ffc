package elbv2

import (
	"net/netip"
	"reflect"
	"regexp/syntax"
	"slices"
	"strings"

	"eucad/api/elbv2/wire"
	"eucad/api/protocol"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/net/balancer"
	"eucad/store/cloud"
	"eucad/store/module/elb"
)

// AWS's limits on a rule.
const (
	maxValues    = 5
	maxWildcards = 6
	maxValueSize = 128
	maxNameSize  = 40 // of a header or a method
)

// maxRegexpSize limits a compiled expression, because counted repeats can make a short one take megabytes.
const maxRegexpSize = 1000

func parseConditions(list []wire.RuleCondition) (all []balancer.Condition, err error) {
	values, wildcards := 0, 0
	for _, in := range list {
		c, err := parseCondition(in)
		if err != nil {
			return nil, err
		}
		if values += len(c.Values) + len(c.Regexps) + len(c.Query); values > maxValues {
			return nil, invalid("A rule can only have '%d' condition values", maxValues)
		}
		if err := checkCondition(c); err != nil {
			return nil, err
		}
		text := strings.Join(patterns(c), "")
		if wildcards += strings.Count(text, "*") + strings.Count(text, "?"); wildcards > maxWildcards {
			return nil, invalid("A rule can only have '%d' wildcards", maxWildcards)
		}
		if c.Field != balancer.HTTPHeader && c.Field != balancer.QueryString &&
			slices.ContainsFunc(all, func(other balancer.Condition) bool { return other.Field == c.Field }) {
			return nil, invalid("A rule can only have one '%s' condition", c.Field)
		}
		all = append(all, c)
	}
	return all, nil
}

// parseCondition also accepts the older form, in which the values of a host or a path have no configuration.
func parseCondition(in wire.RuleCondition) (c balancer.Condition, err error) {
	var configs []balancer.Condition
	if v := in.HostHeaderConfig; v != nil {
		configs = append(configs, balancer.Condition{Field: balancer.HostHeader, Values: v.Values, Regexps: v.RegexValues})
	}
	if v := in.PathPatternConfig; v != nil {
		configs = append(configs, balancer.Condition{Field: balancer.PathPattern, Values: v.Values, Regexps: v.RegexValues})
	}
	if v := in.HttpHeaderConfig; v != nil {
		configs = append(configs, balancer.Condition{Field: balancer.HTTPHeader, Header: query.Val(v.HttpHeaderName),
			Values: v.Values, Regexps: v.RegexValues})
	}
	if v := in.HttpRequestMethodConfig; v != nil {
		configs = append(configs, balancer.Condition{Field: balancer.Method, Values: v.Values})
	}
	if v := in.SourceIpConfig; v != nil {
		configs = append(configs, balancer.Condition{Field: balancer.SourceIP, Values: v.Values})
	}
	if v := in.QueryStringConfig; v != nil {
		pairs := service.Convert(v.Values, func(p *wire.QueryStringKeyValuePair) balancer.QueryPair {
			return balancer.QueryPair{Key: query.Val(p.Key), Value: query.Val(p.Value)}
		})
		configs = append(configs, balancer.Condition{Field: balancer.QueryString, Query: pairs})
	}
	c = balancer.Condition{Field: balancer.Field(query.Val(in.Field)), Values: in.Values, Regexps: in.RegexValues}
	switch {
	case configs == nil && (c.Field == balancer.HostHeader || c.Field == balancer.PathPattern):
		return c, nil
	case len(configs) != 1 || configs[0].Field != c.Field:
		return c, invalid("A condition must have a valid field and only that field's configuration; '%s' does not.", c.Field)
	case (c.Values != nil || c.Regexps != nil) && !reflect.DeepEqual(c, configs[0]):
		return c, invalid("A '%s' condition cannot have both values and a different configuration.", c.Field)
	}
	return configs[0], nil
}

// patterns returns the texts of c, other than regular expressions.
func patterns(c balancer.Condition) []string {
	all := slices.Clone(c.Values)
	for _, p := range c.Query {
		if all = append(all, p.Value); p.Key != "" {
			all = append(all, p.Key)
		}
	}
	return all
}

func checkCondition(c balancer.Condition) error {
	values := patterns(c)
	if (len(values) == 0) == (len(c.Regexps) == 0) {
		return invalid("A '%s' condition must have either values or regular expressions.", c.Field)
	}
	if c.Field == balancer.HTTPHeader && (!elb.IsToken(c.Header) || len(c.Header) > maxNameSize ||
		strings.Contains(c.Header, "*") || strings.EqualFold(c.Header, "Host")) {
		return invalid("The header name '%s' is not valid in an http-header condition.", cloud.Clip(c.Header))
	}
	for _, v := range slices.Concat(values, c.Regexps) {
		if len(v) > maxValueSize || !protocol.Matches(`[ -~]+`, v) {
			return invalid("A value of a '%s' condition must have 1 to %d printable ASCII characters.", c.Field, maxValueSize)
		}
	}
	for _, v := range values {
		if !validValue(c.Field, v) {
			return invalid("The value '%s' is not valid in a '%s' condition.", v, c.Field)
		}
	}
	for _, v := range c.Regexps {
		re, err := syntax.Parse(v, syntax.Perl)
		if err != nil {
			return invalid("The regular expression '%s' is not valid: %v", v, err)
		}
		if program, err := syntax.Compile(re.Simplify()); err != nil || len(program.Inst) > maxRegexpSize {
			return invalid("The regular expression '%s' is too complex. Use smaller counts in its repeats.", v)
		}
	}
	return nil
}

// checkNewPaths refuses the patterns that are written as a route's template or as a regular expression, because they
// would be compared literally. A rule may keep those that it has.
func checkNewPaths(stored, conditions []balancer.Condition) error {
	paths := func(list []balancer.Condition) []string {
		if i := slices.IndexFunc(list, func(c balancer.Condition) bool { return c.Field == balancer.PathPattern }); i >= 0 {
			return list[i].Values
		}
		return nil
	}
	for _, v := range paths(conditions) {
		if protocol.Matches(`\^.*|.*/\{[A-Za-z_]\w*\+?\}.*`, v) && !slices.Contains(paths(stored), v) {
			return invalid("The path pattern '%s' contains a character that is not valid. Use the wildcards * and ?, or "+
				"RegexValues.", v)
		}
	}
	return nil
}

func validValue(field balancer.Field, v string) bool {
	switch field {
	case balancer.HostHeader:
		return protocol.Matches(`[\w.*?-]+`, v)
	case balancer.PathPattern:
		return !strings.Contains(v, " ")
	case balancer.Method:
		return len(v) <= maxNameSize && protocol.Matches(`[A-Z_-]+`, v)
	case balancer.SourceIP:
		_, err := netip.ParsePrefix(v)
		return err == nil
	}
	return true
}

func describeCondition(c *balancer.Condition) wire.RuleCondition {
	out := wire.RuleCondition{Field: new(string(c.Field))}
	switch c.Field {
	case balancer.HostHeader:
		out.Values, out.RegexValues = c.Values, c.Regexps
		out.HostHeaderConfig = &wire.HostHeaderConditionConfig{Values: c.Values, RegexValues: c.Regexps}
	case balancer.PathPattern:
		out.Values, out.RegexValues = c.Values, c.Regexps
		out.PathPatternConfig = &wire.PathPatternConditionConfig{Values: c.Values, RegexValues: c.Regexps}
	case balancer.HTTPHeader:
		out.HttpHeaderConfig = &wire.HttpHeaderConditionConfig{HttpHeaderName: &c.Header, Values: c.Values,
			RegexValues: c.Regexps}
	case balancer.Method:
		out.HttpRequestMethodConfig = &wire.HttpRequestMethodConditionConfig{Values: c.Values}
	case balancer.SourceIP:
		out.SourceIpConfig = &wire.SourceIpConditionConfig{Values: c.Values}
	case balancer.QueryString:
		pairs := service.Convert(c.Query, func(p *balancer.QueryPair) wire.QueryStringKeyValuePair {
			return wire.QueryStringKeyValuePair{Key: service.Optional(p.Key), Value: &p.Value}
		})
		out.QueryStringConfig = &wire.QueryStringConditionConfig{Values: pairs}
	}
	return out
}
