package page

import (
	"cmp"
	"math"
	"reflect"
	"strconv"
	"strings"
)

// These methods turn a form's fields into members of wire types. If a field is malformed, they return nil, and the
// submission's next call fails with an error beside that field, so no Submitter can save half of a form by accident.

// Optional returns a field's Value, or nil if it is empty.
func (r *Request) Optional(name string) *string {
	if value := r.Value(name); value != "" {
		return &value
	}
	return nil
}

// Checked reports whether a checkbox is checked.
func (r *Request) Checked(name string) bool { return r.Value(name) == "true" }

// Int returns a field's whole number, or nil if it is empty.
func (r *Request) Int(name string) *int64 {
	n, err := strconv.ParseInt(r.Value(name), 10, 64)
	if err != nil {
		r.malformed(name, "Enter a whole number.")
		return nil
	}
	return &n
}

// Float returns a field's number, or nil if it is empty.
func (r *Request) Float(name string) *float64 {
	n, err := strconv.ParseFloat(r.Value(name), 64)
	if err != nil || math.IsInf(n, 0) || math.IsNaN(n) {
		r.malformed(name, "Enter a number.")
		return nil
	}
	return &n
}

func (r *Request) malformed(name, message string) {
	if r.submission != nil && r.Value(name) != "" {
		r.submission.invalid = cmp.Or(r.submission.invalid, Invalid(name, "%s", message))
	}
}

// Bind sets members of in, a pointer to a wire type, to the fields of the same names, and returns in. A name is that of
// a string, a number or a boolean, such as "Preferences.InstanceWarmup". Empty fields are left out.
func (r *Request) Bind[In any](in *In, names ...string) *In {
	r.bind(reflect.ValueOf(in), names)
	return in
}

func (r *Request) bind(in reflect.Value, names []string) {
	for _, name := range names {
		member := in
		if r.Value(name) == "" { // a wrong name must fail in every test of the form, and not only if the field is filled
			member = reflect.New(in.Type().Elem())
		}
		for part := range strings.SplitSeq(name, ".") {
			if member.IsNil() {
				member.Set(reflect.New(member.Type().Elem()))
			}
			member = member.Elem().FieldByName(part)
		}
		switch p := member.Addr().Interface().(type) {
		case **int64:
			*p = r.Int(name)
		case **float64:
			*p = r.Float(name)
		case **bool:
			*p = new(r.Checked(name))
		default:
			member.Set(reflect.ValueOf(r.Optional(name)))
		}
	}
}
