package cloudwatch

import (
	"fmt"
	"strings"
	"testing"
)

// In these rules, the alarms whose names start with "hot" are in ALARM, and the others are OK.
var rules = map[string]bool{
	`false`:                                      false,
	`ALARM(hot) AND NOT ALARM( cold one )`:       true,
	"OK(hot)\nOR INSUFFICIENT_DATA(cold)":        false,
	`TRUE OR TRUE AND FALSE`:                     true,
	`(TRUE OR TRUE)AND(FALSE)`:                   false,
	`NOT FALSE AND FALSE`:                        false,
	`NOT NOT ALARM("hot (a), \"b\" OR c")`:       true,
	`AT_LEAST(2, ALARM, (hot, cold, "hot2"))`:    true,
	`AT_LEAST(67%, NOT OK, (hot, cold, "hot2"))`: false,
}

func holds(r *Rule) bool {
	states := make([]State, len(r.Children))
	for i, name := range r.Children {
		if states[i] = OK; strings.HasPrefix(name, "hot") {
			states[i] = InAlarm
		}
	}
	return r.Holds(states)
}

func TestRule(t *testing.T) {
	for text, want := range rules {
		if r, err := ParseRule(text); err != nil || holds(r) != want {
			t.Errorf("%s is not %v (error: %v)", text, want, err)
		}
	}
	wide := "TRUE"
	for i := range maxChildren + 1 {
		wide += fmt.Sprintf(" OR OK(%d)", i)
	}
	for _, text := range []string{"", "hot", "ALARM()", `ALARM("a)`, "ALARM(a", "(TRUE", "TRUE)", "TRUE AND", "NOTTRUE",
		"TRUE FALSE", "AT_LEAST(2, OK, (a))", "AT_LEAST(0%, OK, (a))", "AT_LEAST(101%, OK, (a))", wide,
		strings.Repeat("(", maxElements) + "TRUE" + strings.Repeat(")", maxElements),
	} {
		if _, err := ParseRule(text); err == nil {
			t.Errorf("%.50q was accepted", text)
		}
	}
}

func FuzzRule(f *testing.F) {
	for text := range rules {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		r, err := ParseRule(text)
		if err != nil || len(text) > maxElements {
			return
		}
		if negated, err := ParseRule("NOT (" + text + ")"); err != nil || holds(negated) == holds(r) {
			t.Errorf("%q cannot be negated (error: %v)", text, err)
		}
	})
}
