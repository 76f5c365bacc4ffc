package cloudformation

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"unicode/utf8"

	"eucad/api/authz"
	"eucad/api/cloudformation/resource"
	"eucad/api/cloudformation/template"
	"eucad/api/cloudformation/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/base/budget"
	cfn "eucad/store/module/cloudformation"
)

// This file has the actions that return or examine a template.

// storedVersion returns the version of a stack, or of one of its change sets. It is nil for a stack in review.
func (s *server) storedVersion(ctx context.Context, name, changeSet *string) (st *cfn.Stack, v *version, err error) {
	if err := budget.Admit(ctx, maxObject); err != nil { // its size is known only once it is decoded
		return nil, nil, err
	}
	err = s.DB.Read(ctx, func(rx store.Rx) (err error) {
		var id string
		if changeSet != nil {
			var c *cfn.ChangeSet
			if st, c, err = s.openChangeSet(ctx, rx, name, *changeSet); err == nil {
				id = c.Version
			}
		} else if st, err = s.open(ctx, rx, *name); err == nil {
			id = latestVersion(st)
		}
		if err == nil {
			v, err = loadVersion(ctx, rx, id)
		}
		return err
	})
	return st, v, err
}

func (s *server) getTemplate(ctx context.Context, in *wire.GetTemplateInput) (*wire.GetTemplateOutput, error) {
	if in.StackName == nil && in.ChangeSetName == nil {
		return nil, invalid("StackName is required if ChangeSetName is not specified.")
	}
	out := &wire.GetTemplateOutput{StagesAvailable: []string{"Original", "Processed"}, TemplateBody: new("")}
	st, v, err := s.storedVersion(ctx, in.StackName, in.ChangeSetName)
	if v == nil {
		return out, err
	}
	doc, err := parse(ctx, v.Body)
	if err != nil {
		return nil, err
	}
	if *out.TemplateBody = string(v.Body); !utf8.Valid(v.Body) || slices.Contains(v.Body, 0) {
		*out.TemplateBody, _ = template.Source(v.Body) // parse has read it
	}
	if len(doc.Transforms) > 0 && query.Val(in.TemplateStage) != "Original" {
		t, err := doc.Bind(s.scope(st, v))
		if err != nil {
			return nil, err
		}
		out.TemplateBody = new(string(t.Processed()))
	}
	return out, nil
}

// summarize checks a template as far as that needs no parameters. With lenient, unserved types are only listed.
func summarize(ctx context.Context, body []byte, lenient bool) (*wire.GetTemplateSummaryOutput, error) {
	doc, err := parse(ctx, body)
	if err != nil {
		return nil, err
	}
	var p proposal
	if !lenient {
		if err := doc.CheckNew(); err != nil {
			return nil, err
		}
		p.checkDeclared(doc)
	}
	if err := doc.Check(); err != nil || len(p.problems) > 0 {
		return nil, cmp.Or(p.refusal(err), err)
	}
	out := &wire.GetTemplateSummaryOutput{Description: service.Optional(doc.Description), Version: new("2010-09-09"),
		Metadata: service.Optional(resource.JSON(doc.Metadata)), DeclaredTransforms: doc.Transforms}
	out.Parameters = service.Convert(doc.Parameters, func(p *template.Parameter) wire.ParameterDeclaration {
		return wire.ParameterDeclaration{ParameterKey: &p.Name, ParameterType: &p.Type, DefaultValue: p.Default,
			Description: service.Optional(p.Description), NoEcho: &p.NoEcho,
			ParameterConstraints: &wire.ParameterConstraints{AllowedValues: p.AllowedValues}}
	})
	var capability string
	var needing, unserved []string
	for _, def := range doc.Resources() {
		need := capabilityFor(def.Type, func(name string) bool { return def.Properties[name] > 0 })
		if def.Type == stackType { // its template may need either
			need = capabilityNamedIAM
		}
		if capability = max(capability, need); need != "" {
			needing = append(needing, def.Type)
		}
		if out.ResourceTypes = append(out.ResourceTypes, def.Type); kindOf(def.Type) == nil {
			unserved = append(unserved, def.Type)
		}
	}
	if out.ResourceTypes = union(out.ResourceTypes, nil); unserved != nil {
		out.Warnings = &wire.Warnings{UnrecognizedResourceTypes: union(unserved, nil)}
	}
	if capability != "" {
		out.Capabilities = []string{capability}
		out.CapabilitiesReason = new("The following resource(s) require capabilities: [" +
			strings.Join(union(needing, nil), ", ") + "]")
	}
	if slices.Contains(doc.Transforms, "AWS::LanguageExtensions") {
		out.Capabilities = append(out.Capabilities, capabilityExpand)
	}
	return out, nil
}

func (s *server) getTemplateSummary(
	ctx context.Context, in *wire.GetTemplateSummaryInput,
) (*wire.GetTemplateSummaryOutput, error) {
	if in.StackName != nil {
		if in.TemplateBody != nil || in.TemplateURL != nil {
			return nil, invalid("Specify only one of StackName, TemplateBody and TemplateURL.")
		}
		_, v, err := s.storedVersion(ctx, in.StackName, nil)
		if v == nil {
			return nil, cmp.Or(err, invalid("GetTemplateSummary cannot be called on REVIEW_IN_PROGRESS stacks."))
		}
		return summarize(ctx, v.Body, true)
	}
	if err := authz.Check(ctx, authz.Permission{Action: "cloudformation:GetTemplateSummary", Resource: "*"}); err != nil {
		return nil, err
	}
	body, err := s.readTemplate(ctx, in.TemplateBody, in.TemplateURL)
	if err != nil {
		return nil, err
	}
	c := in.TemplateSummaryConfig
	return summarize(ctx, body, c != nil && query.Val(c.TreatUnrecognizedResourceTypesAsWarnings))
}

func (s *server) validateTemplate(
	ctx context.Context, in *wire.ValidateTemplateInput,
) (*wire.ValidateTemplateOutput, error) {
	body, err := s.readTemplate(ctx, in.TemplateBody, in.TemplateURL)
	if err != nil {
		return nil, err
	}
	summary, err := summarize(ctx, body, false)
	if err != nil {
		return nil, err
	}
	return &wire.ValidateTemplateOutput{Description: summary.Description, Capabilities: summary.Capabilities,
		CapabilitiesReason: summary.CapabilitiesReason, DeclaredTransforms: summary.DeclaredTransforms,
		Parameters: service.Convert(summary.Parameters, func(p *wire.ParameterDeclaration) wire.TemplateParameter {
			return wire.TemplateParameter{ParameterKey: p.ParameterKey, DefaultValue: p.DefaultValue,
				Description: p.Description, NoEcho: p.NoEcho}
		})}, nil
}
