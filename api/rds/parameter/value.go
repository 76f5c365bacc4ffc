package parameter

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// maxValue bounds a value in bytes, and with that the depth of a formula.
const maxValue = 2048

var booleans = map[string]string{"0": "0", "off": "0", "false": "0", "1": "1", "on": "1", "true": "1"}

// Check returns why the parameter cannot have a value, or nil.
func (d Definition) Check(value string) error {
	items := []string{value}
	switch {
	case len(value) > maxValue:
		return fmt.Errorf("it is longer than %d bytes", maxValue)
	case !utf8.ValidString(value) || strings.ContainsFunc(value, unicode.IsControl):
		return errors.New("it contains a control character")
	case d.isFormula(value):
		_, err := evaluate(value, 1, 1024)
		return err
	case d.Type == "boolean":
		if items[0] = booleans[strings.ToLower(value)]; items[0] == "" {
			return errors.New("it is not a boolean")
		}
	case d.Type == "integer" && !isDecimal(value, ""), d.Type == "float" && !isDecimal(value, ".eE+-"):
		return fmt.Errorf("it is not of the type %s", d.Type)
	case d.Type == "list":
		items = strings.FieldsFunc(value, func(r rune) bool { return r == ',' })
	}
	for _, item := range items {
		if !d.allows(strings.TrimSpace(item)) {
			return fmt.Errorf("the allowed values are %s", d.Allowed)
		}
	}
	return nil
}

// isDecimal reports whether text is a number of digits and the other characters.
func isDecimal(text, others string) bool {
	_, err := strconv.ParseFloat(text, 64)
	return err == nil && strings.Trim(strings.TrimPrefix(text, "-"), "0123456789"+others) == ""
}

func (d Definition) isFormula(value string) bool {
	return d.Type == "integer" && strings.ContainsAny(value, "{(")
}

func (d Definition) allows(value string) bool {
	n, err := strconv.ParseFloat(value, 64)
	for choice := range strings.SplitSeq(d.Allowed, ",") {
		low, high, isRange := parseRange(choice)
		if strings.EqualFold(strings.TrimSpace(choice), value) || isRange && err == nil && low <= n && n <= high {
			return true
		}
	}
	return d.Allowed == ""
}

// parseRange reads one such as "-1-100".
func parseRange(text string) (low, high float64, ok bool) {
	for at := 1; at < len(text); at++ {
		if text[at] != '-' {
			continue
		}
		low, err1 := strconv.ParseFloat(text[:at], 64)
		high, err2 := strconv.ParseFloat(text[at+1:], 64)
		if err1 == nil && err2 == nil {
			return low, high, true
		}
	}
	return 0, 0, false
}

// clamp brings the result of a formula into the last allowed range, because one group serves classes of all sizes.
func (d Definition) clamp(n float64) float64 {
	const exact = 1 << 53 // a float64 holds all integers up to it
	if math.IsNaN(n) {
		n = 0
	}
	last := d.Allowed[strings.LastIndexByte(d.Allowed, ',')+1:]
	if low, high, ok := parseRange(last); ok {
		n = min(max(n, low), high)
	}
	return min(max(n, -exact), exact)
}
