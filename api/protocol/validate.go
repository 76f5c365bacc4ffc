package protocol

import (
	"cmp"
	"fmt"
	"reflect"
	"regexp"
	"regexp/syntax"
	"slices"
	"strconv"
	"strings"
	"sync"
	"unicode/utf8"

	"eucad/store/base/textfile"
	"eucad/store/cloud"
)

// A Violation is a member that breaks a constraint, or that this cloud does not support.
type Violation struct {
	Path        string // "tags.1.member.key"
	Value       string // as the message shows it: "'x' ", "null " or ""
	Rule        string // what follows "Member must"
	Unsupported bool
}

// Message words v as AWS does.
func (v *Violation) Message() string {
	if v.Unsupported {
		return fmt.Sprintf("The parameter %s is not supported by this cloud.", cloud.Clip(v.Path))
	}
	return fmt.Sprintf("1 validation error detected: Value %sat '%s' failed to satisfy constraint: Member must %s",
		v.Value, cloud.Clip(v.Path), v.Rule)
}

// below makes v a violation of the member that contains its own. Paths are built on the way out, so that valid
// requests need none.
func (v *Violation) below(name string) *Violation {
	if !v.Unsupported {
		name = strings.ToLower(name[:1]) + name[1:]
	}
	v.Path = cloud.Clip(strings.TrimSuffix(name+"."+v.Path, "."))
	return v
}

// Validate returns the first violation of an input, or nil.
func Validate(in any) *Violation { return checkStruct(reflect.ValueOf(in).Elem()) }

func checkStruct(v reflect.Value) *Violation {
	fields := fieldsOf(v.Type())
	for i := range fields {
		if bad := fields[i].check(v.Field(i)); bad != nil {
			return bad.below(fields[i].name)
		}
	}
	return nil
}

func (f *Field) check(v reflect.Value) (bad *Violation) {
	if v.IsNil() {
		if f.required {
			return &Violation{Value: "null ", Rule: "not be null"}
		}
		return nil
	}
	if f.unsupported {
		if !f.asksForNothing(reflect.Indirect(v)) {
			return &Violation{Unsupported: true}
		}
		return nil
	}
	v = reflect.Indirect(v)
	switch bad = f.own.check(v); kindOf(v) {
	case reflect.Slice:
		for i := 0; i < v.Len() && bad == nil; i++ {
			if bad = f.item.check(v.Index(i)); bad != nil {
				bad.below(strconv.Itoa(i+1) + ".member")
			}
		}
	case reflect.Map:
		for entry := v.MapRange(); bad == nil && entry.Next(); {
			bad = cmp.Or(f.key.check(entry.Key()), f.item.check(entry.Value()))
		}
	}
	if bad != nil && f.sensitive {
		bad.Value = ""
	}
	return bad
}

// asksForNothing reports whether a value is empty, false or one of f's exceptions, or a list or structure of such.
// Libraries send these defaults, and their users cannot remove them.
func (f *Field) asksForNothing(v reflect.Value) bool {
	switch kindOf(v) {
	case reflect.Map:
		return v.Len() == 0
	case reflect.Slice:
		for _, item := range v.Seq2() {
			if item.Kind() != reflect.String || !f.asksForNothing(item) {
				return false
			}
		}
		return true
	case reflect.Struct:
		for i, inner := range fieldsOf(v.Type()) {
			switch member := reflect.Indirect(v.Field(i)); {
			case v.Field(i).IsNil():
				if inner.required {
					return false
				}
			case inner.ignored:
			case member.Kind() == reflect.Struct, // even an empty one can select a mode
				!inner.asksForNothing(member):
				return false
			}
		}
		return true
	}
	return v.IsZero() || slices.Contains(strings.Split(f.except, ","), text(v))
}

// constraints restrict one value. The bounds are on a number, or on the length of anything else.
type constraints struct {
	min, max float64
	pattern  string
	enum     []string
}

func constraintsOf(tag reflect.StructTag, prefix string) (c constraints) {
	c.min, _ = strconv.ParseFloat(cmp.Or(tag.Get(prefix+"min"), "-Inf"), 64)
	c.max, _ = strconv.ParseFloat(cmp.Or(tag.Get(prefix+"max"), "Inf"), 64)
	if c.pattern = tag.Get(prefix + "pattern"); tag.Get(prefix+"enum") != "" {
		c.enum = strings.Split(tag.Get(prefix+"enum"), ",")
	}
	return c
}

func (c *constraints) check(v reflect.Value) *Violation {
	size, what := 0.0, "length"
	switch {
	case kindOf(v) == reflect.Struct:
		return checkStruct(v)
	case v.CanInt():
		size, what = float64(v.Int()), "value"
	case v.CanFloat():
		size, what = v.Float(), "value"
	case v.Kind() == reflect.String:
		size = float64(utf8.RuneCountInString(v.String()))
	case v.Kind() == reflect.Slice, v.Kind() == reflect.Map:
		size = float64(v.Len())
	}
	var rule string
	switch {
	case size < c.min:
		rule = fmt.Sprintf("have %s greater than or equal to %.0f", what, c.min)
	case size > c.max:
		rule = fmt.Sprintf("have %s less than or equal to %.0f", what, c.max)
	case v.Kind() != reflect.String:
		return nil
	case c.enum != nil && !slices.Contains(c.enum, v.String()):
		rule = "satisfy enum value set: [" + strings.Join(c.enum, ", ") + "]"
	case c.pattern != "" && !Matches(c.pattern, v.String()):
		rule = "satisfy regular expression pattern: " + c.pattern
		if err := textfile.Diagnose(v.String()); err != nil {
			rule += " (" + err.Error() + ")"
		}
	default:
		return nil
	}
	if v.Kind() == reflect.Slice || v.Kind() == reflect.Map {
		return &Violation{Rule: rule}
	}
	return &Violation{Value: "'" + cloud.Clip(text(v)) + "' ", Rule: rule}
}

var matchers sync.Map // pattern → func(string) bool

// Matches reports whether all of s matches a pattern, which is compiled on first use and must be a constant.
func Matches(pattern, s string) bool {
	match, ok := matchers.Load(pattern)
	if !ok {
		match, _ = matchers.LoadOrStore(pattern, compile(pattern))
	}
	return match.(func(string) bool)(s)
}

// awsRegions is how Lambda's patterns match a region. An operator may choose any name.
const awsRegions = `[a-z]{2}((-gov)|(-iso([a-z]?)))?-[a-z]+-\d{1}`

// compile has a shortcut for the usual pattern, one repeated class of characters. A regular expression would take
// longer for a policy document than the rest of its request.
func compile(pattern string) func(string) bool {
	pattern = strings.ReplaceAll(pattern, awsRegions, `[a-z0-9-]+`)
	re, err := syntax.Parse(strings.TrimSuffix(strings.TrimPrefix(pattern, "^"), "$"), syntax.Perl)
	if err != nil || re.Op != syntax.OpStar && re.Op != syntax.OpPlus || re.Sub[0].Op != syntax.OpCharClass {
		return regexp.MustCompile(`^(?:` + pattern + `)$`).MatchString
	}
	class := syntax.Inst{Rune: re.Sub[0].Rune}
	return func(s string) bool {
		return (s != "" || re.Op == syntax.OpStar) &&
			!strings.ContainsFunc(s, func(r rune) bool { return !class.MatchRune(r) })
	}
}
