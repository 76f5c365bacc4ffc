package policy

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"math"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A Condition compares the values that a request has for a key with those in the policy.
// https://docs.aws.amazon.com/IAM/latest/UserGuide/reference_policies_elements_condition_operators.html
type Condition struct {
	Operator string // as written: "ForAnyValue:StringLikeIfExists"
	Key      string
	Values   Values

	base     string // "StringLike"
	set      string // forAll, forAny or ""
	ifExists bool
	compare  *operator // nil if IAM has no such operator
	scalars  bool      // every value was a JSON string, number or boolean
}

const (
	forAll = "ForAllValues:"
	forAny = "ForAnyValue:"
)

func newCondition(operator, key string, values json.RawMessage) Condition {
	c := Condition{Operator: operator, Key: key, base: operator}
	for _, set := range []string{forAll, forAny} {
		if base, ok := strings.CutPrefix(operator, set); ok {
			c.base, c.set = base, set
		}
	}
	c.base, c.ifExists = strings.CutSuffix(c.base, "IfExists")
	if o, ok := operators[c.base]; ok && !(c.base == "Null" && c.ifExists) {
		c.compare = &o
	}
	c.Values.add(values)
	c.scalars = !slices.ContainsFunc(elements(values), func(v json.RawMessage) bool {
		return v[0] == '{' || v[0] == '[' || v[0] == 'n'
	})
	return c
}

// An operator compares one value of the request with one of the policy.
type operator struct {
	match   func(e *evaluation, has, want string) bool
	valid   func(want string) bool // nil if any text is
	negated bool                   // it holds if no value of the policy matches
}

func (o operator) not() operator {
	o.negated = true
	return o
}

var (
	stringEquals = operator{match: func(e *evaluation, has, want string) bool {
		text, ok := e.text(want)
		return ok && has == string(text)
	}}
	stringEqualsFold = operator{match: func(e *evaluation, has, want string) bool {
		text, ok := e.text(want)
		e.folded = append(e.folded[:0], has...)
		return ok && bytes.EqualFold(e.folded, text)
	}}
	stringLike = operator{match: (*evaluation).stringLike}
	arnLike    = operator{match: (*evaluation).arnLike}
	ipAddress  = operator{match: inRange, valid: parses(parseRange)}
	boolean    = operator{match: stringEqualsFold.match, valid: func(want string) bool {
		return strings.EqualFold(want, "true") || strings.EqualFold(want, "false")
	}}
)

var operators = map[string]operator{
	"StringEquals": stringEquals, "StringNotEquals": stringEquals.not(),
	"StringEqualsIgnoreCase": stringEqualsFold, "StringNotEqualsIgnoreCase": stringEqualsFold.not(),
	"StringLike": stringLike, "StringNotLike": stringLike.not(),

	"NumericEquals": numeric(0), "NumericNotEquals": numeric(0).not(),
	"NumericLessThan": numeric(-1), "NumericLessThanEquals": numeric(-1, 0),
	"NumericGreaterThan": numeric(1), "NumericGreaterThanEquals": numeric(1, 0),

	"DateEquals": date(0), "DateNotEquals": date(0).not(),
	"DateLessThan": date(-1), "DateLessThanEquals": date(-1, 0),
	"DateGreaterThan": date(1), "DateGreaterThanEquals": date(1, 0),

	"ArnEquals": arnLike, "ArnNotEquals": arnLike.not(), // IAM allows wildcards in these too
	"ArnLike": arnLike, "ArnNotLike": arnLike.not(),

	"IpAddress": ipAddress, "NotIpAddress": ipAddress.not(),
	"BinaryEquals": {match: stringEquals.match, valid: isBase64},
	"Bool":         boolean,
	"Null":         boolean, // of whether the key is absent
}

// problem says why a condition is invalid, or returns "".
func (c *Condition) problem() string {
	o := c.compare
	switch {
	case o == nil:
		return fmt.Sprintf("Invalid Condition type: %.100s", c.Operator)
	case len(c.Values) == 0 || !c.scalars:
		return fmt.Sprintf("The condition on %.100s needs one or more strings, numbers or booleans", c.Key)
	}
	for _, want := range c.Values {
		if o.valid != nil && !o.valid(want) {
			return fmt.Sprintf("Invalid value for the condition %s: %.100q", c.Operator, want)
		}
	}
	return ""
}

func (e *evaluation) holds(c *Condition) bool {
	o := c.compare
	values, known := e.Context(c.Key)
	if o == nil || !known {
		e.undecided = true
		return false
	}
	if c.base == "Null" {
		absent := strconv.FormatBool(len(values) == 0)
		return slices.ContainsFunc(c.Values, func(want string) bool { return o.match(e, absent, want) })
	}
	if len(values) == 0 {
		return c.ifExists || c.set == forAll || c.set == "" && o.negated
	}
	satisfies := func(has string) bool {
		return slices.ContainsFunc(c.Values, func(want string) bool { return o.match(e, has, want) }) != o.negated
	}
	if c.set == forAll || c.set == "" && o.negated {
		return !slices.ContainsFunc(values, func(has string) bool { return !satisfies(has) })
	}
	return slices.ContainsFunc(values, satisfies)
}

func (e *evaluation) stringLike(has, want string) bool {
	if want == "*" {
		return true
	}
	if strings.IndexByte(want, '?') < 0 && strings.IndexByte(want, '$') < 0 {
		return matchStars(want, has)
	}
	p, ok := e.pattern(want)
	return ok && e.like(p, has)
}

// arnLike matches the six parts of an ARN separately, so that a wildcard stays within its part.
func (e *evaluation) arnLike(has, want string) bool {
	p, ok := e.pattern(want)
	if !ok || strings.Count(has, ":") < 5 {
		return false
	}
	if want == "*" {
		return true
	}
	for range 5 {
		part, rest, _ := strings.Cut(has, ":")
		end := slices.Index(p, ':')
		if end < 0 || !e.like(p[:end], part) {
			return false
		}
		p, has = p[end+1:], rest
	}
	return e.like(p, has)
}

func inRange(_ *evaluation, has, want string) bool {
	a, err := netip.ParseAddr(has)
	p, ok := parseRange(want)
	return err == nil && ok && p.Contains(a)
}

func numeric(results ...int) operator { return ordered(parseNumber, cmp.Compare[float64], results...) }
func date(results ...int) operator    { return ordered(parseDate, time.Time.Compare, results...) }

// ordered returns an operator that holds if comparing the request's value with the policy's
// gives one of the results.
func ordered[T any](parse func(string) (T, bool), compare func(T, T) int, results ...int) operator {
	return operator{valid: parses(parse), match: func(e *evaluation, has, want string) bool {
		a, okHas := parse(has)
		b, okWant := parse(want)
		e.undecided = e.undecided || !okWant // only in a policy that was stored without validation
		return okHas && okWant && slices.Contains(results, compare(a, b))
	}}
}

func parses[T any](parse func(string) (T, bool)) func(string) bool {
	return func(text string) bool {
		_, ok := parse(text)
		return ok
	}
}

func parseRange(text string) (netip.Prefix, bool) {
	if !strings.Contains(text, "/") {
		a, err := netip.ParseAddr(text)
		return netip.PrefixFrom(a, a.BitLen()), err == nil
	}
	p, err := netip.ParsePrefix(text)
	return p, err == nil
}

func parseNumber(text string) (float64, bool) {
	n, err := strconv.ParseFloat(text, 64)
	return n, err == nil && !math.IsNaN(n) && !math.IsInf(n, 0)
}

// parseDate reads a date of ISO 8601's W3C profile, or seconds since 1970. It selects the format
// first, because a parser that fails allocates its error.
func parseDate(text string) (time.Time, bool) {
	layout := time.RFC3339
	switch {
	case len(text) != len("2006") && isDigits(strings.TrimLeft(text, "+-")):
		seconds, err := strconv.ParseInt(text, 10, 48)
		return time.Unix(seconds, 0), err == nil
	case len(text) <= len(time.DateOnly):
		layout = time.DateOnly[:len(text)]
	case len(text) > len(toTheMinute) && text[len(toTheMinute)] != ':':
		layout = toTheMinute + "Z07:00"
	}
	t, err := time.Parse(layout, text)
	return t, err == nil && (len(text) >= len(time.DateOnly) || layout == "2006" || layout == "2006-01")
}

const toTheMinute = "2006-01-02T15:04"

func isBase64(text string) bool {
	_, err := base64.StdEncoding.DecodeString(text)
	return err == nil
}
