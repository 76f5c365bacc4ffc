package document

import (
	"encoding/json"
	"strings"
	"time"

	"eucad/store/base/lazy"
	"eucad/store/base/textfile"
	"eucad/store/cloud"
)

// The agent replaces a step's timeout that is outside these limits with the usual one. All are in seconds.
const usualTimeout, minTimeout, maxTimeout = 3600, 5, 172_800

// An input has what eucad reads of a step's inputs.
type input struct {
	RunCommand     json.RawMessage
	TimeoutSeconds any
}

// inputs returns the step's sets of inputs: a step can have a list of them. One that is not a map counts as empty.
func (s Step) inputs() (all []input) {
	var list []json.RawMessage
	if textfile.Unmarshal(string(s.Inputs), &list) != nil || list == nil {
		list = []json.RawMessage{s.Inputs}
	}
	for _, item := range list {
		var in input
		if textfile.Unmarshal(string(item), &in, textfile.ExactNumbers) != nil {
			in = input{}
		}
		all = append(all, in)
	}
	return all
}

func (in input) timeout(values map[string]any) int {
	return wholeNumber(resolve(in.TimeoutSeconds, values))
}

// ExecutionTimeout returns the longest time for which the agent lets all steps run.
func (c *Content) ExecutionTimeout(values map[string]any) (total time.Duration) {
	for _, s := range c.Steps() {
		for _, in := range s.inputs() {
			seconds := in.timeout(values)
			if seconds < minTimeout || seconds > maxTimeout {
				seconds = usualTimeout
			}
			total += time.Duration(seconds) * time.Second
		}
	}
	return total
}

// CheckTimeouts refuses a new request whose parameters give a step more time than the agent would. Bind does not,
// because stored associations must keep running.
func (c *Content) CheckTimeouts(given map[string][]string) error {
	values := map[string]any{}
	for name, texts := range given {
		values[name] = strings.Join(texts, ",")
	}
	for _, s := range c.Steps() {
		for _, in := range s.inputs() {
			if in.timeout(values) > max(maxTimeout, in.timeout(nil)) {
				return cloud.Faultf("InvalidParameters", "The timeout of the step %s %s", s.Name, tooLong)
			}
		}
	}
	return nil
}

const tooLong = "can be at most 172800 seconds. With more, the agent would stop the step after one hour."

// checkInputs refuses the inputs of a new document that would fail on every instance, or mean something else there.
func (c *Content) checkInputs(s Step) error {
	defaults := map[string]any{}
	for name, p := range c.Parameters {
		defaults[name] = p.Default
	}
	for _, in := range s.inputs() {
		if in.timeout(defaults) > maxTimeout {
			return invalid("The timeoutSeconds of the step %s %s", s.Name, tooLong)
		}
		if strings.HasSuffix(s.Action, "ShellScript") {
			if err := c.checkScript(in.RunCommand); err != nil {
				return err
			}
		}
	}
	return c.checkReferences(s.Inputs)
}

// checkScript requires a runCommand to be a list of strings, or a reference to a parameter.
func (c *Content) checkScript(script json.RawMessage) error {
	var lines []json.RawMessage
	if script == nil || script[0] == '"' && strings.Contains(string(script), "{{") {
		return nil
	} else if textfile.Unmarshal(string(script), &lines) != nil {
		return invalid("Line %d: runCommand must be a list of strings.", c.lineOf(script, 0))
	}
	offset := 0
	for _, line := range lines {
		offset += strings.Index(string(script[offset:]), string(line))
		if line[0] != '"' && string(line) != "null" { // YAML reads an item that has only a comment as null
			return invalid("Line %d: each item of runCommand must be a string. In YAML, a command that contains ': ' "+
				"needs quotes, and so does a number or true.", c.lineOf(script, offset))
		}
		offset += len(line)
	}
	return nil
}

var reference = lazy.Regexp(`\{\{ *([a-zA-Z0-9]+) *\}\}`)

// checkReferences refuses a reference to an undeclared parameter, which the agent would leave as text.
func (c *Content) checkReferences(part json.RawMessage) error {
	const goKeywords = "break continue else end" // of the templates that docker and kubectl take
	for _, at := range reference().FindAllSubmatchIndex(part, -1) {
		name := string(part[at[2]:at[3]])
		if _, declared := c.Parameters[name]; !declared && !isAmong(goKeywords, name) {
			return invalid("Line %d: the parameter '%s' is not declared.", c.lineOf(part, at[0]), cloud.Clip(name))
		}
	}
	return nil
}

// lineOf returns the line in the source of an offset in a part of the JSON.
func (c *Content) lineOf(part json.RawMessage, offset int) int {
	return 1 + strings.Count(c.JSON[:strings.Index(c.JSON, string(part))+offset], "\n")
}
