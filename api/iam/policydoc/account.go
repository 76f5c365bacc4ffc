package policydoc

import (
	"slices"
	"strings"

	"eucad/api/authz/reference"
	"eucad/api/policy"
	"eucad/store/base/arn"
)

// Account parses the operator's policy for an account. Unlike Identity, which must accept what AWS does, it also
// refuses resource types and condition keys that no request has: a typo would silently lift a restriction.
func Account(text string) (*policy.Policy, error) {
	return parse(text, checkIdentity, checkTypes, checkKeys, checkEC2)
}

// commonKeys can accompany any action, besides the global keys.
var commonKeys = reference.Keys{"aws:ARN", "aws:RequestTag/*", "aws:ResourceTag/*", "aws:TagKeys", "ec2:ResourceTag/*",
	"ec2:RoleDelivery", "ec2:SourceInstanceARN"}

// splitARN returns the service and the resource of an ARN pattern. A part that it lacks is "*".
func splitARN(pattern string) (service, resource string) {
	pattern = variableForm().ReplaceAllString(pattern, "*")
	a, complete := arn.Split(pattern)
	if !complete {
		a, _ = arn.Split(pattern + ":*:*:*:*:*")
		a.Resource = "*"
	}
	return a.Service, a.Resource
}

// mayName reports whether an ARN pattern can match resources of a type, whose ARNs end in TYPE/NAME.
func mayName(pattern string, r reference.Resource) bool {
	_, resource := splitARN(pattern)
	return mayBegin(resource, r.Type+"/")
}

// mayBegin reports whether a pattern can match a text that has a prefix.
func mayBegin(pattern, prefix string) bool {
	wildcard := strings.IndexAny(pattern, "*?")
	return strings.HasPrefix(pattern, prefix) || wildcard >= 0 && strings.HasPrefix(prefix, pattern[:wildcard])
}

func checkTypes(s *policy.Statement) error {
	for _, pattern := range slices.Concat(s.Resource, s.NotResource) {
		service, resource := splitARN(pattern)
		prefixes := reference.Prefixes(service)
		if len(prefixes) == 0 || service == "iam" && resource == "root" {
			continue
		}
		if !slices.ContainsFunc(prefixes, func(prefix string) bool { return mayBegin(resource, prefix) }) {
			return s.Errorf("Resource %.200q matches no type of resource in %s; an ARN ends in TYPE/NAME", pattern, service)
		}
	}
	return nil
}

// checkKeys accepts every key of an identity provider, or of a service that eucad does not have.
func checkKeys(s *policy.Statement) error {
	for _, key := range s.Keys() {
		service, _, hasPrefix := strings.Cut(strings.ToLower(key), ":")
		actions := reference.Actions(service)
		if policy.IsGlobalKey(key) || commonKeys.Has(key) || hasPrefix && service != "aws" && actions == nil {
			continue
		}
		if !slices.ContainsFunc(actions, func(a reference.Action) bool {
			return a.Keys.Has(key) || slices.ContainsFunc(a.Resources, func(r reference.Resource) bool {
				return r.Keys.Has(key)
			})
		}) {
			return s.Errorf("No request has the condition key %.100q", key)
		}
	}
	return nil
}

// checkEC2 refuses a statement about EC2 whose actions, resources and keys exist, but never occur together.
// EC2 supplies exactly the keys that the reference lists.
func checkEC2(s *policy.Statement) error {
	foreign := func(name string) bool { return !strings.HasPrefix(strings.ToLower(name), "ec2:") }
	if s.Action == nil || s.Resource == nil || slices.ContainsFunc(s.Action, foreign) {
		return nil
	}
	var keys reference.Keys
	served := false
	for _, a := range reference.Actions("ec2") {
		if len(a.Keys) == 0 || !s.Action.MatchAction(a.Name) { // the reference only names actions that are not served
			continue
		}
		if served = true; slices.Contains(s.Resource, "*") {
			keys = append(keys, a.Keys...)
		}
		for _, r := range a.Resources {
			if slices.ContainsFunc(s.Resource, func(pattern string) bool { return mayName(pattern, r) }) {
				keys = append(append(keys, a.Keys...), r.Keys...)
			}
		}
	}
	if served && keys == nil {
		return s.Errorf("None of the statement's actions applies to any of its resources")
	}
	for _, key := range s.Keys() {
		if served && !foreign(key) && !commonKeys.Has(key) && !keys.Has(key) {
			return s.Errorf("The condition key %.100q does not apply to the statement's actions and resources", key)
		}
	}
	return nil
}
