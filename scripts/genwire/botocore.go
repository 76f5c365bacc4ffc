package main

import (
	"cmp"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// A definition is botocore's description of a service: service-2.json and paginators-1.json.
type definition struct {
	Metadata struct {
		APIVersion, Protocol, ServiceID, SigningName, EndpointPrefix, TargetPrefix, XMLNamespace string

		JSONVersion        string
		Protocols          []string
		AWSQueryCompatible *struct{}
	}
	Operations map[string]struct {
		HTTP struct {
			Method, RequestURI string
			ResponseCode       int
		}
		Input, Output reference
		Errors        []reference
	}
	Shapes     map[string]shape
	Pagination map[string]map[string]any
}

type reference struct {
	Shape, Location, LocationName string
	IdempotencyToken              bool
	XMLNamespace                  struct{ URI string }
}

type shape struct {
	Type, Pattern, Payload string
	TimestampFormat        string
	Min, Max               json.Number
	Enum, Required         []string
	Sensitive, Fault       bool
	Members                map[string]reference
	Member, Key, Value     reference
	Error                  struct {
		Code           string
		HTTPStatusCode int
	}
}

// readBotocore extracts a service from botocore's folder, with the types of the actions that match only.
func readBotocore(dir, service, only string) (*Model, error) {
	wanted, err1 := regexp.Compile(only)
	source, err2 := os.ReadFile(filepath.Join(dir, "__init__.py"))
	release := regexp.MustCompile(`__version__ = .([\d.]+)`).FindSubmatch(source)
	versions, err3 := filepath.Glob(filepath.Join(dir, "data", service, "*"))
	if err := cmp.Or(err1, err2, err3); err != nil || len(versions) == 0 || release == nil {
		return nil, cmp.Or(err, fmt.Errorf("%s is not a botocore with the service %s", dir, service))
	}
	var d definition
	for _, name := range []string{"service-2.json", "paginators-1.json"} {
		if err := readJSON(filepath.Join(slices.Max(versions), name), &d); err != nil {
			return nil, err
		}
	}
	meta := d.Metadata
	m := &Model{Source: "botocore " + string(release[1]), License: license("botocore"), Only: only,
		Protocol: meta.Protocol, Version: meta.APIVersion, Name: cmp.Or(meta.SigningName, meta.EndpointPrefix),
		SDKID: strings.ToLower(strings.ReplaceAll(meta.ServiceID, " ", "_")), Target: meta.TargetPrefix,
		Namespace: strings.TrimSuffix(meta.XMLNamespace, meta.APIVersion+"/"), Actions: sortedKeys(d.Operations),
		Structs: map[string][]Member{}, Errors: map[string]int{}, Routes: map[string]Route{},
		MessageKeys: map[string]string{}, QueryCodes: map[string]string{}}
	d.setProtocols(m)
	for name, op := range d.Operations {
		if !wanted.MatchString(name) {
			continue
		}
		m.Namespace = cmp.Or(m.Namespace, strings.TrimSuffix(op.Input.XMLNamespace.URI, m.Version+"/"))
		d.addStruct(m, name+"Input", op.Input.Shape)
		d.addStruct(m, name+"Output", op.Output.Shape)
		d.markPaging(name, m.Structs[name+"Input"], m.Structs[name+"Output"])
		for _, e := range op.Errors {
			d.addError(m, e.Shape)
		}
		if strings.HasPrefix(m.Protocol, "rest-") {
			m.Routes[name] = Route{op.HTTP.Method, op.HTTP.RequestURI, cmp.Or(op.HTTP.ResponseCode, 200)}
		}
	}
	return m, nil
}

// setProtocols handles the APIs that AWS has moved from the Query protocol to newer ones. Old clients still use it.
func (d *definition) setProtocols(m *Model) {
	if d.Metadata.JSONVersion == "1.0" {
		m.JSONVersion = "1.0"
	}
	if d.Metadata.AWSQueryCompatible != nil {
		m.Protocol, m.Also = "json", "query"
	}
	if slices.Contains(d.Metadata.Protocols, "smithy-rpc-v2-cbor") {
		m.Also = strings.TrimSpace(m.Also + " cbor")
	}
}

func (d *definition) addError(m *Model, name string) {
	s, status := d.Shapes[name], 400
	if s.Fault {
		status = 500
	}
	if code := cmp.Or(s.Error.Code, name); d.Metadata.AWSQueryCompatible == nil {
		name = code
	} else if code != name {
		m.QueryCodes[name] = code
	}
	m.Errors[name] = cmp.Or(s.Error.HTTPStatusCode, status)
	if _, ok := s.Members["Message"]; ok && (m.Protocol == "json" || m.Name == "lambda") {
		m.MessageKeys[name] = "Message"
	}
}

// readJSON reads a file, which some of botocore's packages compress.
func readJSON(name string, v any) error {
	f, err := os.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		f, err = os.Open(name + ".gz")
	}
	if err != nil {
		return err
	}
	defer f.Close()
	var r io.Reader = f
	if f.Name() != name {
		if r, err = gzip.NewReader(f); err != nil {
			return err
		}
	}
	return json.NewDecoder(r).Decode(v)
}

func exported(name string) string { return strings.ToUpper(name[:1]) + name[1:] }

// addStruct adds a structure and all that it holds. Required members come first, as in AWS's SDK for Go.
func (d *definition) addStruct(m *Model, name, shapeName string) {
	if m.Structs[name] != nil {
		return
	}
	m.Structs[name] = []Member{} // it may contain itself
	s := d.Shapes[shapeName]
	for _, required := range []bool{true, false} {
		for _, key := range sortedKeys(s.Members) {
			if slices.Contains(s.Required, key) != required {
				continue
			}
			ref := s.Members[key]
			member := Member{Name: exported(key), In: cmp.Or(ref.LocationName, key), Must: required, Traits: traits{}}
			member.Type = d.typeOf(m, ref.Shape, member.Traits, "")
			member.Traits.set("in", ref.Location)
			if key == s.Payload {
				member.Traits.set("in", "payload")
			}
			if ref.IdempotencyToken {
				member.Traits.set("role", "client-token")
			}
			m.Structs[name] = append(m.Structs[name], member)
		}
	}
}

var unicodeEscape = regexp.MustCompile(`\\u(10FFFF|10000|[0-9A-Fa-f]{4})`)

// typeOf returns the type of a shape, and adds its constraints to t.
func (d *definition) typeOf(m *Model, name string, t traits, prefix string) string {
	s := d.Shapes[name]
	if s.Type == "integer" {
		s.Max = cmp.Or(s.Max, "2147483647")
	}
	t.set(prefix+"min", s.Min.String())
	t.set(prefix+"max", s.Max.String())
	s.Pattern = strings.ReplaceAll(s.Pattern, `\uD800\uDC00-\uDBFF\uDFFF`, `\u10000-\u10FFFF`) // Java's surrogates
	// Java's name for any character.
	if s.Pattern == `[\p{all}]*` {
		s.Pattern = ""
	}
	t.set(prefix+"pattern", unicodeEscape.ReplaceAllString(s.Pattern, `\x{$1}`))
	t.set(prefix+"enum", strings.Join(s.Enum, ","))
	if s.Sensitive {
		t.set("sensitive", "true")
	}
	switch s.Type {
	case "structure":
		d.addStruct(m, exported(name), name)
		return exported(name)
	case "timestamp":
		if s.TimestampFormat == "iso8601" && m.Protocol == "rest-json" { // the JSON codec writes times as numbers
			return "string"
		}
	case "list":
		t.set(prefix+"element", s.Member.LocationName)
		return "[]" + d.typeOf(m, s.Member.Shape, t, prefix+"item.")
	case "map":
		if s.Key.LocationName != "" {
			t.set(prefix+"entry", s.Key.LocationName+","+s.Value.LocationName)
		}
		d.typeOf(m, s.Key.Shape, t, prefix+"key.")
		return "map[" + d.typeOf(m, s.Value.Shape, t, prefix+"item.") + "]"
	}
	return cmp.Or(map[string]string{"integer": "int", "long": "int", "boolean": "bool", "double": "float",
		"timestamp": "time"}[s.Type], s.Type)
}

// markPaging gives the paging members of an action their roles. Many actions lack a paginator, but have the members
// of another one's, or AWS's usual ones.
func (d *definition) markPaging(action string, in, out []Member) {
	candidates := []map[string]any{d.Pagination[action]}
	for _, name := range sortedKeys(d.Pagination) {
		candidates = append(candidates, d.Pagination[name])
	}
	usual := map[string]any{"input_token": "NextToken", "output_token": "NextToken", "limit_key": "MaxResults"}
	for _, p := range append(candidates, usual) {
		find := func(members []Member, key string) traits {
			if i := slices.IndexFunc(members, func(m Member) bool { return m.In == p[key] || m.Name == p[key] }); i >= 0 {
				return members[i].Traits
			}
			return nil
		}
		if token, next := find(in, "input_token"), find(out, "output_token"); token != nil && next != nil {
			for _, constraint := range []string{"min", "max", "pattern"} { // our tokens are not AWS's
				token.set(constraint, "")
			}
			token.set("role", "page-token")
			next.set("role", "page-token")
			find(in, "limit_key").set("role", "page-size")
			find(out, "more_results").set("role", "truncated")
			return
		}
	}
}
