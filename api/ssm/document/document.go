// Package document reads Systems Manager's command and session documents, and holds the built-in ones.
//
// The agent interprets a document. eucad reads only what it needs itself: the parameters, to check a request against
// them, the names of the steps, the platforms and the timeouts. Agents get the whole document, in JSON.
package document

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"eucad/api/protocol"
	"eucad/store/base/textfile"
	"eucad/store/base/textfile/yamltext"
	"eucad/store/cloud"
)

// The served types of documents.
const (
	Command = "Command"
	Session = "Session"
)

// MaxSize is AWS's limit on a document, in bytes.
const MaxSize = 64 << 10

// Content is a parsed document.
type Content struct {
	JSON string `json:"-"`

	SchemaVersion string
	Description   string
	Parameters    map[string]Parameter

	MainSteps     []Step
	RuntimeConfig map[string]struct{ Properties json.RawMessage } // the steps of schema 1.2, by action

	SessionType string
	Inputs      struct{ IdleSessionTimeout, MaxSessionDuration, KMSKeyID any }
	Properties  json.RawMessage
}

// A Step is one action of a command.
type Step struct {
	Name, Action string
	Inputs       json.RawMessage
	Precondition any
}

func invalid(format string, args ...any) error {
	return cloud.Faultf("InvalidDocumentContent", format, args...)
}

// Parse reads and validates a new document in JSON or YAML.
func Parse(source, documentType string) (*Content, error) {
	if len(source) > MaxSize {
		return nil, errTooLarge
	}
	text, err := yamltext.ToJSON(source)
	if err != nil {
		return nil, invalid("The document is not well-formed: %v", err)
	}
	if len(text) > 2*MaxSize {
		return nil, errTooLarge
	}
	c, err := Load(text)
	if err != nil {
		return nil, invalid("The document is invalid: %v", err)
	}
	if err := c.checkParameters(); err != nil {
		return nil, err
	}
	if documentType == Session {
		return c, c.checkSession()
	}
	return c, c.checkCommand()
}

var errTooLarge = cloud.Faultf("MaxDocumentSizeExceeded", "A document can have at most 64 KB.")

// Load reads the JSON of a document that Parse has accepted.
func Load(text string) (*Content, error) {
	c := &Content{JSON: text}
	return c, textfile.Unmarshal(text, c, textfile.ExactNumbers) // the version 1.10 is not 1.1
}

// YAML returns the document in that format.
func (c *Content) YAML() (string, error) {
	var tree any
	if err := textfile.Unmarshal(c.JSON, &tree); err != nil {
		return "", err
	}
	text, err := yaml.Marshal(tree)
	return string(text), err
}

func (c *Content) checkSchema(versions ...string) error {
	if slices.Contains(versions, c.SchemaVersion) {
		return nil
	}
	return cloud.Faultf("InvalidDocumentSchemaVersion", "The schemaVersion of this type of document must be %s.",
		strings.Join(versions, " or "))
}

func (c *Content) checkSession() error {
	if err := c.checkSchema("1.0"); err != nil {
		return err
	}
	types := []string{"Standard_Stream", "InteractiveCommands", "NonInteractiveCommands", "Port"}
	if !slices.Contains(types, c.SessionType) {
		return invalid("The sessionType must be one of %s.", strings.Join(types, ", "))
	}
	if c.HasKMSKey() {
		return invalid(NoKMSKey)
	}
	_, _, err := c.SessionLimits(nil)
	return cmp.Or(err, c.checkReferences(c.Properties))
}

// NoKMSKey says why a session document must not have a key.
const NoKMSKey = "Remove kmsKeyId from the session document. It is not supported, because the Session Manager plugin " +
	"would send its KMS call to Amazon, whatever the endpoint."

// HasKMSKey reports whether a session document asks for encryption with KMS. AWS's examples have an empty key.
func (c *Content) HasKMSKey() bool { return c.Inputs.KMSKeyID != nil && c.Inputs.KMSKeyID != "" }

// The actions that agents can run here. The others need Distributor, Inventory or Amazon's buckets.
const (
	unixActions    = "aws:runShellScript"
	windowsActions = "aws:applications aws:cloudWatch aws:psModule"
	commonActions  = "aws:configureDocker aws:downloadContent aws:runDockerAction aws:runDocument aws:runPowerShellScript"
)

func isAmong(list, action string) bool { return slices.Contains(strings.Fields(list), action) }

func (c *Content) checkCommand() error {
	if err := c.checkSchema("1.2", "2.0", "2.2"); err != nil {
		return err
	}
	if len(c.Steps()) == 0 {
		return invalid("The document has no steps. Schema 1.2 has them in runtimeConfig, and later ones in mainSteps.")
	}
	seen := map[string]bool{}
	for _, s := range c.Steps() {
		switch {
		case !isAmong(unixActions+" "+windowsActions+" "+commonActions, s.Action):
			return invalid("The action '%s' is unknown, or not supported by this cloud. Use aws:runShellScript or "+
				"aws:runPowerShellScript.", cloud.Clip(s.Action))
		case !protocol.Matches(`[\w.:-]{1,128}`, s.Name) || seen[s.Name]:
			return invalid("Each step needs a name of its own, without spaces. '%s' is not one.", cloud.Clip(s.Name))
		}
		if err := c.checkInputs(s); err != nil {
			return err
		}
		seen[s.Name] = true
	}
	return nil
}

// Steps returns those of a command, in either schema.
func (c *Content) Steps() (steps []Step) {
	if c.SchemaVersion != "1.2" {
		return c.MainSteps
	}
	for _, action := range slices.Sorted(maps.Keys(c.RuntimeConfig)) {
		steps = append(steps, Step{Name: action, Action: action, Inputs: c.RuntimeConfig[action].Properties})
	}
	return steps
}

// Platforms returns those on which all unconditional steps can run.
func (c *Content) Platforms() []string {
	return slices.DeleteFunc([]string{"Windows", "Linux", "MacOS"}, func(platform string) bool {
		foreign := windowsActions
		if platform == "Windows" {
			foreign = unixActions
		}
		return slices.ContainsFunc(c.Steps(),
			func(s Step) bool { return s.Precondition == nil && isAmong(foreign, s.Action) })
	})
}

// SessionLimits returns how long a session may be idle, and how long it may last, or 0.
func (c *Content) SessionLimits(values map[string]any) (idle, total time.Duration, err error) {
	minutes := func(name string, input any, n, limit int) time.Duration {
		if text := resolve(input, values); text != "" {
			if n = wholeNumber(text); n < 1 || n > limit {
				err = invalid("%s must be between 1 and %d minutes.", name, limit)
			}
		}
		return time.Duration(n) * time.Minute
	}
	idle = minutes("idleSessionTimeout", c.Inputs.IdleSessionTimeout, 20, 60)
	total = minutes("maxSessionDuration", c.Inputs.MaxSessionDuration, 0, 1440)
	return idle, total, err
}

// resolve returns an input as text, or the value of the parameter that it refers to.
func resolve(input any, values map[string]any) string {
	if text, _ := input.(string); strings.HasPrefix(text, "{{") {
		input = values[strings.Trim(text, "{ }")]
	}
	if input == nil {
		return ""
	}
	return fmt.Sprint(input)
}

// wholeNumber returns 0 for other text.
func wholeNumber(text string) int {
	n, _ := strconv.ParseFloat(text, 64)
	if !(n >= 0) {
		return 0
	}
	return int(min(n, math.MaxInt32))
}
