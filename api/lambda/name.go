package lambda

import (
	"cmp"
	"context"
	"strings"

	"eucad/api/protocol"
	"eucad/api/service"
	"eucad/store/module/lambda"
)

// A ref names a function, or one of its versions or aliases.
type ref struct {
	account, name string
	functionARN   string
	qualifier     string // may be ""
}

// arn is qualified if r is.
func (r ref) arn() string {
	if r.qualifier == "" {
		return r.functionARN
	}
	return r.functionARN + ":" + r.qualifier
}

// qualifiedARN ends in $LATEST if r has no qualifier.
func (r ref) qualifiedARN() string { return r.functionARN + ":" + cmp.Or(r.qualifier, lambda.Latest) }

func isNumber(s string) bool { return s != "" && strings.Trim(s, "0123456789") == "" }

func isAccount(s string) bool { return len(s) == 12 && isNumber(s) }

func isVersion(qualifier string) bool { return qualifier == lambda.Latest || isNumber(qualifier) }

// parseName reads a function's name, ARN or partial ARN, each of which may end in a qualifier.
func (s *server) parseName(ctx context.Context, name, qualifier string) (ref, error) {
	r, region, fields := ref{account: service.Account(ctx)}, s.Site.Region, strings.Split(name, ":")
	if len(fields) > 3 && fields[0] == "arn" {
		fields = fields[3:]
	}
	if len(fields) > 2 && !isAccount(fields[0]) && fields[0] != "function" {
		region, fields = fields[0], fields[1:]
	}
	if len(fields) > 1 && isAccount(fields[0]) {
		r.account, fields = fields[0], fields[1:]
	}
	if len(fields) > 1 && fields[0] == "function" {
		fields = fields[1:]
	}
	r.name, r.qualifier = fields[0], cmp.Or(strings.Join(fields[1:], ":"), qualifier)
	r.functionARN = s.arn(r.account, "function:"+r.name)
	switch {
	case len(fields) > 2, region != s.Site.Region && !protocol.Matches(`[a-z-]+-\d`, region):
		return r, service.Violation(ctx, "functionName", "be the name, ARN or partial ARN of a function")
	case region != s.Site.Region:
		return r, missing("Functions from '%s' are not reachable in this region ('%s')", region, s.Site.Region)
	case qualifier != "" && qualifier != r.qualifier:
		return r, invalid("The derived qualifier from the function name does not match the specified qualifier.")
	}
	return r, nil
}
