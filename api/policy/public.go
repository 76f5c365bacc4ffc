package policy

import (
	"slices"
	"strings"
)

// Public reports whether a resource policy allows anything to callers that it does not identify
// by fixed values. It follows "The meaning of public" in the S3 User Guide.
func (p *Policy) Public() bool {
	return slices.ContainsFunc(p.Statements, func(s Statement) bool {
		named := s.Principal != nil && !slices.Contains(s.Principal.AWS, "*") && len(s.Principal.Federated) == 0
		return s.Effect == "Allow" && !named && !slices.ContainsFunc(s.Conditions, func(c Condition) bool {
			return c.identifiesCallers()
		})
	})
}

// identifyingKeys are the keys whose value a caller cannot choose.
var identifyingKeys = []string{
	"aws:principalaccount", "aws:principalarn", "aws:principalorgid", "aws:principalorgpaths",
	"aws:principalservicename", "aws:sourceaccount", "aws:sourcearn", "aws:sourceorgid", "aws:sourceorgpaths",
	"aws:sourceowner", "aws:sourcevpc", "aws:sourcevpce", "aws:userid", "s3:dataaccesspointaccount",
	"s3:dataaccesspointarn",
}

var matchingOperators = []string{"StringEquals", "StringEqualsIgnoreCase", "StringLike", "ArnEquals", "ArnLike"}

func (c *Condition) identifiesCallers() bool {
	key := strings.ToLower(c.Key)
	all := func(ok func(string) bool) bool {
		return !slices.ContainsFunc(c.Values, func(v string) bool { return !ok(v) })
	}
	switch {
	case c.ifExists || c.set == forAll: // these hold for a request without the key
		return false
	case c.base == "IpAddress":
		return key == "aws:sourceip" && all(isNarrowRange)
	case !slices.Contains(matchingOperators, c.base):
		return false
	case key == "aws:userid":
		return all(func(v string) bool { return isFixed(v) && !strings.EqualFold(v, "anonymous") })
	case key == "s3:dataaccesspointarn": // any access point of a fixed account
		return all(func(v string) bool {
			account, _, _ := strings.Cut(v, ":accesspoint/")
			return isFixed(account)
		})
	case key == "aws:principalaccount":
		return all(func(v string) bool { return Account(v) != "" })
	}
	return slices.Contains(identifyingKeys, key) && all(isFixed)
}

// isNarrowRange reports whether a range is at most a /8 of IPv4 or a /32 of IPv6.
func isNarrowRange(text string) bool {
	p, ok := parseRange(text)
	return ok && (p.Bits() >= 32 || p.Addr().Is4() && p.Bits() >= 8)
}
