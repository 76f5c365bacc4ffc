package ssm

import (
	"regexp"
	"strings"

	"eucad/store/cloud"
)

// AWS's limits on names.
const (
	MaxARN    = 1011 // characters of a name with the ARN before it
	maxLevels = 15
)

// publicPath is the hierarchy of the parameters that every account can read.
const publicPath = "/aws/service/"

var nameForm = regexp.MustCompile(`^/?[a-zA-Z0-9_.-]+(/[a-zA-Z0-9_.-]+)*$`)

// Path returns a name with its leading slash. "db" and "/db" are the same parameter.
func Path(name string) string { return "/" + strings.TrimPrefix(name, "/") }

// IsPublic reports whether a name or path is in the hierarchy of public parameters.
func IsPublic(name string) bool { return strings.HasPrefix(name+"/", publicPath) }

// Invalid returns SSM's ValidationException.
func Invalid(format string, args ...any) error {
	return cloud.Faultf("ValidationException", format, args...)
}

// CheckName returns a Fault unless name has the form of a parameter's name.
func CheckName(name string) error {
	switch {
	case len(name) > MaxARN || !nameForm.MatchString(name):
		return Invalid(`Parameter name: can't be prefixed with "ssm" (case-insensitive). If formed as a path, it can `+
			`consist of sub-paths divided by slash symbol; each sub-path can be formed as a mix of letters, numbers `+
			`and the following 3 symbols .-_ It can have at most %d characters, including its ARN.`, MaxARN)
	case name[0] != '/' && strings.Contains(name, "/"):
		return Invalid("Parameter name must be a fully qualified name.")
	case strings.Count(name, "/") > maxLevels:
		return cloud.Faultf("HierarchyLevelLimitExceededException",
			"A parameter name can have a maximum of %d levels.", maxLevels)
	}
	return nil
}

// CheckOwnName is CheckName for a parameter that an account wants to change.
func CheckOwnName(name string) error {
	if err := CheckName(name); err != nil {
		return err
	}
	switch {
	case !reserved(Path(name)[1:]):
		return nil
	case strings.HasPrefix(strings.ToLower(name), "/aws"):
		return cloud.Faultf("AccessDeniedException", "No access to reserved parameter name: %s.", cloud.Clip(name[1:]))
	}
	return Invalid(`Parameter name: can't be prefixed with "aws" or "ssm" (case-insensitive).`)
}

// CheckPublicName is CheckName for a parameter that the operator wants to publish.
func CheckPublicName(name string) error {
	if !strings.HasPrefix(name, publicPath) || CheckName(name) != nil {
		return Invalid("The public parameter '%s' must be a path under %s with at most %d levels, made of letters, "+
			"digits, '.', '-' and '_'.", cloud.Clip(name), publicPath, maxLevels)
	}
	return nil
}

// reserved reports whether a name or label has a prefix that AWS keeps for itself.
func reserved(s string) bool {
	s = strings.ToLower(s)
	return strings.HasPrefix(s, "aws") || strings.HasPrefix(s, "ssm")
}
