// Package template parses and evaluates CloudFormation templates. It does no I/O.
//
// A template passes through three stages:
//
//   - Parse reads JSON or YAML into a Document: an immutable tree of Nodes that keep their lines, and their scalars as
//     written. Short tags become their long forms.
//   - Bind gives a Document its parameter values. It applies the transforms, which copy the parts of the tree that they
//     change, checks the rules, decides the conditions and orders the resources. It also evaluates every expression
//     once, with Unknown for what only a running stack knows, so that most mistakes are refused before anything exists.
//   - Eval computes one expression of the resulting Template, and asks an Env about resources, exports and zones.
//
// Values are nil, string, bool, json.Number, []any, map[string]any or Unknown. Dynamic references are plain text to the
// functions, and Resolve replaces them afterwards. So, as on AWS, one inside Fn::Base64 would never be resolved.
//
// Templates are untrusted. Each stage is linear in the size of its input and output, and the limits below cap both.
// Errors are ValidationError faults that name a line and never quote a NoEcho value.
package template

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"eucad/store/cloud"
)

// AWS's quotas.
const (
	maxBody              = 1 << 20
	maxResources         = 500
	maxParameters        = 200
	maxOutputs           = 200
	maxMappings          = 200
	maxMappingAttributes = 200
	maxName              = 255
	maxDescription       = 1024
	maxParameterValue    = 4096
	maxDynamicReferences = 60
	maxOperands          = 10 // of Fn::And and Fn::Or
	maxCidrs             = 256
)

// Our own limits on the work that a template can cause. Sizes are in bytes, plus valueCost for each value.
const (
	maxDepth     = 200
	maxIncludes  = 100 // distinct locations, since each is a read from S3
	maxExpansion = 4 * maxBody
	maxEval      = 4 * maxBody  // one call of Eval
	maxBind      = 16 * maxBody // all evaluations of one call of Bind
	valueCost    = 16
)

// ErrUnknown is Bind's error if a condition or transform needs a parameter in Scope.Unknown.
var ErrUnknown = errors.New("the template depends on a parameter whose value is not known yet")

// Unknown is a value that is not known yet. A function of it is Unknown, but a list or map keeps its known parts.
type Unknown struct{}

// Text returns a scalar as a string.
func Text(v any) (string, bool) {
	switch v := v.(type) {
	case string:
		return v, true
	case json.Number:
		return string(v), true
	case bool:
		return strconv.FormatBool(v), true
	}
	return "", false
}

// A Template is a Document with its parameter values. It is immutable.
type Template struct {
	Resources []*Resource // those whose condition holds, each after all that it needs
	Omitted   []*Resource // those whose condition is false
	Outputs   []*Output   // those whose condition holds, sorted by name

	root       *Node // after transforms
	extended   bool  // it declares AWS::LanguageExtensions
	isNew      bool  // see Scope.New
	mappings   *Node
	values     map[string]binding // parameters and pseudo parameters
	conditions map[string]*condition
	resources  map[string]*Resource // without the omitted ones
	attributes []Use
}

// A Resource is a member of the Resources section.
type Resource struct {
	Name, Type string
	Line       int
	Needs      []string // DependsOn and the references in the branches that are taken, sorted

	DeletionPolicy, UpdateReplacePolicy                string // "" if absent
	Properties, Metadata, CreationPolicy, UpdatePolicy *Node  // nil if absent
}

// An Output is a member of the Outputs section.
type Output struct {
	Name, Description string
	Line              int
	Value             *Node
	Export            *Node // the expression of the export's name, or nil
}

// A Use is a place that reads a resource's attribute.
type Use struct {
	Resource, Attribute string
	Line                int
}

// Resource returns the named resource, or nil if it is absent or omitted.
func (t *Template) Resource(name string) *Resource { return t.resources[name] }

// Attributes returns each use of an attribute with a constant name in the branches that are taken.
func (t *Template) Attributes() []Use { return t.attributes }

// Secrets returns the values of the NoEcho parameters and their list items, except empty ones.
func (t *Template) Secrets() []string {
	var all []string
	for _, b := range t.values {
		all = append(all, b.secrets...)
	}
	return sortedSet(all)
}

func sortedSet(list []string) []string {
	slices.Sort(list)
	return slices.Compact(list)
}

const validationError = "ValidationError"

// faultf returns a ValidationError that ends with the line, if there is one. It clips arguments of type string.
func faultf(line int, format string, args ...any) error {
	for i, a := range args {
		if s, ok := a.(string); ok {
			args[i] = cloud.Clip(s)
		}
	}
	msg := fmt.Sprintf(format, args...)
	if line > 0 {
		msg += " (line " + strconv.Itoa(line) + ")"
	}
	return cloud.Faultf(validationError, "%s", msg)
}

// verbatim is an argument of faultf that is not clipped.
type verbatim string

func formatError(line int, format string, args ...any) error {
	return faultf(line, "Template format error: "+format, args...)
}

func templateError(line int, format string, args ...any) error {
	return faultf(line, "Template error: "+format, args...)
}
