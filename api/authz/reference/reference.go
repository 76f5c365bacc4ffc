// Package reference is an extract of AWS's Service Authorization Reference for the services that eucad has.
// It names all their actions. It has their resource types and condition keys too, except for EC2 actions
// that are not served. scripts/genreference writes the data, whose first line gives its origin.
// https://docs.aws.amazon.com/service-authorization/latest/reference/
package reference

import (
	_ "embed"
	"slices"
	"strings"
	"sync"
)

// Each line has tab-separated fields: an action, then its resource types, with "*" after a required one.
// In each field, condition keys follow the name, separated by spaces.
//
//go:embed actions.txt
var data string

// Each line has a service and its Prefixes.
//
//go:embed prefixes.txt
var prefixes string

// Prefixes returns what the last field of a service's ARNs can begin with, such as "key/". It returns none if that
// may be any text, as in S3.
func Prefixes(service string) []string {
	_, rest, _ := strings.Cut(prefixes, "\n"+service+" ")
	line, _, _ := strings.Cut(rest, "\n")
	return strings.Fields(line)
}

// An Action is what a policy can name in its Action element.
type Action struct {
	Name      string // "ec2:RunInstances"
	Keys      Keys   // those that apply whatever the resource
	Resources []Resource
}

// A Resource is a type of resource on which an action is authorized.
type Resource struct {
	Type     string // "instance"
	Required bool
	Keys     Keys
}

// Keys are names of condition keys. One that ends in "*", such as "aws:ResourceTag/*", is a prefix.
type Keys []string

// Has reports whether key is among k, ignoring case.
func (k Keys) Has(key string) bool {
	return slices.ContainsFunc(k, func(name string) bool {
		if prefix, ok := strings.CutSuffix(name, "*"); ok {
			return len(key) >= len(prefix) && strings.EqualFold(key[:len(prefix)], prefix)
		}
		return strings.EqualFold(key, name)
	})
}

// Actions returns the actions of a service, such as "ec2", or nil for a service that eucad does not have.
// The result is shared, and must not be changed.
func Actions(service string) []Action { return load()[service] }

var load = sync.OnceValue(func() map[string][]Action {
	services := map[string][]Action{}
	for line := range strings.Lines(data) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		fields := strings.Split(line, "\t")
		words := strings.Fields(fields[0])
		a := Action{Name: words[0], Keys: words[1:]}
		for _, field := range fields[1:] {
			words := strings.Fields(field)
			name, required := strings.CutSuffix(words[0], "*")
			a.Resources = append(a.Resources, Resource{name, required, words[1:]})
		}
		service, _, _ := strings.Cut(a.Name, ":")
		services[service] = append(services[service], a)
	}
	return services
})
