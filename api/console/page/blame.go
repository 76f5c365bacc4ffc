package page

import (
	"errors"
	"slices"
	"strings"

	"eucad/api/console/ui"
	"eucad/store/cloud"
)

type fieldError struct {
	name string
	error
}

func (e fieldError) Unwrap() error { return e.error }

// InField returns err, which may be nil, as an error of a form's field.
func InField(name string, err error) error {
	if err == nil {
		return nil
	}
	return fieldError{name, err}
}

// Invalid returns an error for input that the console cannot turn into a request.
func Invalid(field, format string, args ...any) error {
	return InField(field, cloud.Faultf("InvalidParameterValue", format, args...))
}

// Reworded returns an API's error with its code and another message.
func Reworded(err error, message string) error {
	var f cloud.Fault
	f.Code, f.Msg = cloud.FaultCode(err), message
	return &f
}

type noticeError struct{ ui.Notice }

func (e noticeError) Error() string { return e.Title }

// AboveForm returns an error that a form shows as n, such as a list of problems.
func AboveForm(n ui.Notice) error { return noticeError{n} }

// blame shows err beside the field that caused it, or else above the form. AWS's errors have no member that
// names a parameter, so the field is found by what the message mentions.
func blame(f *ui.Form, err error) {
	if e, ok := errors.AsType[noticeError](err); ok {
		f.Error = &e.Notice
		return
	}
	notice := ui.Failed(err)
	text := strings.ToLower(notice.Title + " " + notice.Text)
	mentions := func(s string) bool { return s != "" && strings.Contains(text, strings.ToLower(s)) }
	named, _ := errors.AsType[fieldError](err)
	rules := []func(ui.Field) bool{
		func(f ui.Field) bool { return f.Name == named.name },
		func(f ui.Field) bool { return slices.ContainsFunc(f.Causes, mentions) },
		func(f ui.Field) bool { return len(f.Value) > 3 && mentions(f.Value) },
		func(field ui.Field) bool { // a name can be a part of another, as HealthyThreshold is of UnhealthyThreshold
			return mentions(field.Name) && !slices.ContainsFunc(f.Fields, func(other ui.Field) bool {
				return other.Type != ui.Hidden && len(other.Name) > len(field.Name) && mentions(other.Name) &&
					strings.Contains(strings.ToLower(other.Name), strings.ToLower(field.Name))
			})
		},
	}
	if ui.Denied(err) || cloud.FaultCode(err) == "" { // no other input would help
		rules = nil
	}
	for _, rule := range rules {
		for i, field := range f.Fields {
			if field.Type != ui.Hidden && rule(field) {
				f.Fields[i].Error = notice.Text
				return
			}
		}
	}
	f.Error = &notice
}
