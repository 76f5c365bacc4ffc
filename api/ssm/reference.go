package ssm

import (
	"context"
	"strings"

	"eucad/api/authz"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/base/arn"
	"eucad/store/cloud"
	"eucad/store/module/ssm"
)

// A reference is how a request names a parameter or one of its versions.
type reference struct {
	name     string
	selector string // a version number or a label; "" for the latest version
	foreign  bool   // an ARN of another account or region, which names nothing here
}

// parse reads NAME or an ARN, either of which may be followed by :VERSION or :LABEL.
func (s *server) parse(ctx context.Context, text string) (reference, error) {
	text = strings.Trim(text, " ")
	var ref reference
	if a, ok := arn.Split(text); ok {
		path, ok := strings.CutPrefix(a.Resource, "parameter/")
		if !ok || a.Service != "ssm" {
			return ref, ssm.Invalid("The ARN '%s' is not that of a parameter.", cloud.Clip(text))
		}
		text = "/" + path
		owner := service.Account(ctx)
		if ssm.IsPublic(text) {
			owner = ""
		}
		ref.foreign = a.Region != s.Site.Region || a.Account != owner
	}
	name, selector, selected := strings.Cut(text, ":")
	if selected && (selector == "" || strings.Contains(selector, ":")) {
		return ref, ssm.Invalid("Invalid parameter name. Use the syntax NAME, NAME:VERSION or NAME:LABEL.")
	}
	ref.name, ref.selector = name, selector
	return ref, ssm.CheckName(name)
}

// find returns the parameter that ref names.
func find(ctx context.Context, r store.Reader, ref reference) (ssm.Parameter, bool, error) {
	if ref.foreign {
		return ssm.Parameter{}, false, nil
	}
	return ssm.Find(ctx, r, service.Account(ctx), ref.name)
}

func notFound(name string) error {
	return cloud.Faultf("ParameterNotFound", "Parameter %s not found.", name)
}

// findOwn returns a parameter that the caller may change.
func findOwn(ctx context.Context, r store.Reader, name string) (ssm.Parameter, bool, error) {
	name = strings.Trim(name, " ")
	if err := ssm.CheckOwnName(name); err != nil {
		return ssm.Parameter{}, false, err
	}
	return ssm.Find(ctx, r, service.Account(ctx), name)
}

// getOwn is findOwn for a parameter that must exist.
func getOwn(ctx context.Context, r store.Reader, name string) (ssm.Parameter, error) {
	p, ok, err := findOwn(ctx, r, name)
	if err == nil && !ok {
		err = notFound(name)
	}
	return p, err
}

// Reader returns the function by which EC2 resolves "resolve:ssm:" for its caller. It never returns a secret.
func Reader(d service.Deps) func(context.Context, store.Rx, string) (value string, ok bool, err error) {
	s := &server{Deps: d}
	return func(ctx context.Context, rx store.Rx, text string) (string, bool, error) {
		ref, err := s.parse(ctx, text)
		if err != nil {
			return "", false, nil // EC2 has one error for all bad references
		}
		if err := s.check(authz.Via(ctx, "ec2"), rx, "ssm:GetParameters", text, nil); err != nil {
			return "", false, err
		}
		p, ok, err := find(ctx, rx, ref)
		if err != nil || !ok {
			return "", false, err
		}
		v, ok, err := p.Select(ctx, rx, ref.selector)
		if err != nil || !ok || v.Type != ssm.String {
			return "", false, err
		}
		return v.Value, true, nil
	}
}
