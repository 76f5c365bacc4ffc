// Package schema holds AWS's schemas of the resource types that eucad serves.
//
// scripts/genschema writes types.txt, with one type on each line. A line is decoded on first use. In its notation, a
// list of one shape is a list, an object is a structure whose required members end in "!", and a string names a scalar
// type or "any".
package schema

import (
	_ "embed"
	"encoding/json"
	"strings"
	"sync"
)

//go:embed types.txt
var lines string

// A Schema describes a resource type. Paths are dotted, and have no list indexes.
type Schema struct {
	Properties  *Shape
	Attributes  []string
	CreateOnly  []string // a change replaces the resource
	Conditional []string // some changes do
}

// A Shape is the type of a value.
type Shape struct {
	Kind     string // string, number, boolean, list, object or any
	Item     *Shape
	Members  map[string]*Shape
	Required bool
}

// UnmarshalJSON reads the notation of types.txt.
func (s *Shape) UnmarshalJSON(b []byte) error {
	switch b[0] {
	case '[':
		s.Kind = "list"
		return json.Unmarshal(b[1:len(b)-1], &s.Item)
	case '{':
		var members map[string]*Shape
		err := json.Unmarshal(b, &members)
		s.Kind, s.Members = "object", map[string]*Shape{}
		for name, m := range members {
			name, m.Required = strings.CutSuffix(name, "!")
			s.Members[name] = m
		}
		return err
	}
	return json.Unmarshal(b, &s.Kind)
}

var decoded sync.Map // name → *Schema

// Of returns the schema of a served type. It panics if there is none, which tests rule out.
func Of(name string) *Schema {
	return find(lines, name)
}

// policies are the attributes of a resource that have no published schema, in the same notation.
const policies = `
CreationPolicy {"Properties":{"AutoScalingCreationPolicy":{"MinSuccessfulInstancesPercent":"number"},"ResourceSignal":{"Count":"number","Timeout":"string"}}}
UpdatePolicy {"Properties":{"AutoScalingReplacingUpdate":{"WillReplace":"boolean"},"AutoScalingScheduledAction":{"IgnoreUnmodifiedGroupSizeProperties":"boolean"},"AutoScalingRollingUpdate":{"MaxBatchSize":"number","MinActiveInstancesPercent":"number","MinInstancesInService":"number","MinSuccessfulInstancesPercent":"number","PauseTime":"string","SuspendProcesses":["string"],"WaitOnResourceSignals":"boolean"}}}
`

// Policy returns the schema of CreationPolicy or UpdatePolicy.
func Policy(name string) *Schema { return find(policies, name) }

func find(lines, name string) *Schema {
	if s, ok := decoded.Load(name); ok {
		return s.(*Schema)
	}
	_, rest, _ := strings.Cut(lines, "\n"+name+" ")
	line, _, _ := strings.Cut(rest, "\n")
	s := new(Schema)
	if err := json.Unmarshal([]byte(line), s); err != nil {
		panic("no schema of " + name + ": run scripts/genschema")
	}
	decoded.Store(name, s)
	return s
}
