package elbv2

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"eucad/api/cloudformation/resource"
	"eucad/net/balancer"
	"eucad/store/module/elb"
)

var listenerAttributes = attributeList{"Listener", func(p values) attributeModel {
	if p.Known("Protocol") == "" {
		return nil
	}
	return &elb.Listener{Protocol: balancer.Protocol(p.String("Protocol"))}
}}

const actionTypes = "fixed-response forward redirect"

func refusedActions(property string) string {
	return property + ".AuthenticateCognitoConfig " + property + ".AuthenticateOidcConfig " +
		property + ".JwtValidationConfig "
}

// forwardedGroups returns the paths of an action's target groups, whose LoadBalancerArns it changes.
func forwardedGroups(property string) string {
	const maxGroups = 5
	paths := property + ".0.TargetGroupArn"
	for i := range maxGroups {
		paths += fmt.Sprintf(" %s.0.ForwardConfig.TargetGroups.%d.TargetGroupArn", property, i)
	}
	return paths
}

func listenerType() *resource.Type {
	const id = "ListenerArn"
	return &resource.Type{
		Create: resource.Operation{Action: "elbv2:CreateListener"}, ID: "Listeners.0." + id,
		Overwrites: true, Exists: func(ctx context.Context, s *step) (bool, error) {
			out, err := s.Read(ctx, "elbv2:DescribeListeners", values{"LoadBalancerArn": s.New["LoadBalancerArn"]})
			for _, l := range out.Maps("Listeners") {
				if port := l.Int("Port", 0); port == s.New.Int("Port", 0) {
					return false, resource.Failf("A listener already exists on port %d of this load balancer.", port)
				}
			}
			return false, err
		},
		Setters: []resource.Operation{
			{Action: "elbv2:ModifyListener", ID: id, Properties: "*",
				Prepare: func(_ context.Context, s *step, in values) error {
					protocol := in.String("Protocol")
					if (protocol == "HTTPS" || protocol == "TLS") && !in.Has("SslPolicy") {
						in["SslPolicy"] = balancer.DefaultSecurityPolicy
					}
					if len(s.Old.List("AlpnPolicy")) > 0 && len(in.List("AlpnPolicy")) == 0 {
						in["AlpnPolicy"] = "None"
					}
					return nil
				}},
			listenerAttributes.setter(),
		},
		Delete: resource.Operation{Action: "elbv2:DeleteListener", ID: id},
		Read:   resource.Operation{Action: "elbv2:DescribeListeners", ID: "ListenerArns"}, Item: "Listeners.0",
		Attributes: map[string]string{id: "ID"}, Affects: forwardedGroups("DefaultActions"),
		Actual: func(ctx context.Context, s *step, l values) error {
			l["Certificates"], l["SslPolicy"] = l.Get("Certificates"), l.Get("SslPolicy") // a missing one was removed
			return listenerAttributes.actual(ctx, s, l)
		},
		Refused: refusedActions("DefaultActions") + "MutualAuthentication.AdvertiseTrustStoreCaNames=off " +
			"MutualAuthentication.IgnoreClientCertificateExpiry MutualAuthentication.Mode=off " +
			"MutualAuthentication.TrustStoreArn",
		Check: func(p values) []resource.Problem {
			if problems := p.Only("Protocol", protocols); problems != nil {
				return problems
			}
			return slices.Concat(p.Only("DefaultActions.Type", actionTypes), listenerAttributes.check(p),
				p.Unless("SslPolicy", func(name string) bool {
					_, ok := balancer.FindSecurityPolicy(elb.KindOf(balancer.Protocol(p.String("Protocol"))), name)
					return ok
				}))
		},
	}
}

func ruleType() *resource.Type {
	const id = "RuleArn"
	return &resource.Type{
		Create: resource.Operation{Action: "elbv2:CreateRule"}, ID: "Rules.0." + id,
		Setters: []resource.Operation{
			{Action: "elbv2:ModifyRule", ID: id, Properties: "Actions Conditions"},
			{Coded: "Priority", Do: func(ctx context.Context, s *step) error {
				return s.Do(ctx, "elbv2:SetRulePriorities",
					values{"RulePriorities": values{id: s.ID, "Priority": s.New["Priority"]}})
			}},
		},
		Delete: resource.Operation{Action: "elbv2:DeleteRule", ID: id},
		Read:   resource.Operation{Action: "elbv2:DescribeRules", ID: "RuleArns"}, Item: "Rules.0", Created: "Rules.0",
		Attributes: map[string]string{"IsDefault": "IsDefault", id: "ID"}, Affects: forwardedGroups("Actions"),
		Refused: refusedActions("Actions") + "Transforms",
		Check:   func(p values) []resource.Problem { return p.Only("Actions.Type", actionTypes) },
	}
}

// addedAttribute lists the certificates that a ListenerCertificate has added. After a failed update, its properties
// may name others, which it must not remove.
const addedAttribute = "AddedCertificates"

func certificateType() *resource.Type {
	set := resource.Operation{Coded: "ListenerArn Certificates.CertificateArn",
		Do: func(ctx context.Context, s *step) error {
			return setCertificates(ctx, s, arnsOf(s.New.Maps("Certificates")))
		}}
	return &resource.Type{
		Create: set, Setters: []resource.Operation{set},
		Delete: resource.Operation{Do: func(ctx context.Context, s *step) error { return setCertificates(ctx, s, nil) }},
		Get: func(ctx context.Context, s *step) (values, error) {
			current, err := extraCertificates(ctx, s)
			var list []any
			for _, c := range s.New.Maps("Certificates") {
				if slices.Contains(current, c.String("CertificateArn")) {
					list = append(list, c)
				}
			}
			return values{"Certificates": list}, err
		},
		Attributes: map[string]string{"Id": "ID"},
	}
}

func arnsOf(certificates []values) (arns []string) {
	for _, c := range certificates {
		if !c.Bool("IsDefault") {
			arns = append(arns, c.String("CertificateArn"))
		}
	}
	return arns
}

func extraCertificates(ctx context.Context, s *step) ([]string, error) {
	out, err := s.Read(ctx, "elbv2:DescribeListenerCertificates", values{"ListenerArn": s.New["ListenerArn"]})
	return arnsOf(out.Maps("Certificates")), err
}

func setCertificates(ctx context.Context, s *step, next []string) error {
	type difference struct{ Own, Add, Remove []string }
	d, err := resource.Remember(s, "difference", func() (d difference, _ error) {
		current, err := extraCertificates(ctx, s)
		d.Own = strings.Fields(s.Attributes.String(addedAttribute))
		for _, arn := range next {
			if !slices.Contains(current, arn) {
				d.Add = append(d.Add, arn)
			} else if !slices.Contains(d.Own, arn) {
				return d, resource.Failf("The listener already has the certificate %s.", arn)
			}
		}
		d.Remove = slices.DeleteFunc(current,
			func(arn string) bool { return slices.Contains(next, arn) || !slices.Contains(d.Own, arn) })
		return d, err
	})
	change := func(action string, arns, own []string) {
		var list []values
		for _, arn := range arns {
			list = append(list, values{"CertificateArn": arn})
		}
		if err == nil && list != nil {
			err = s.Do(ctx, action, values{"ListenerArn": s.New["ListenerArn"], "Certificates": list})
		}
		if err == nil {
			s.ID, s.Attributes[addedAttribute] = cmp.Or(s.ID, resource.GenerateName(s, 128)), strings.Join(own, " ")
		}
	}
	change("elbv2:AddListenerCertificates", d.Add, append(d.Own, d.Add...))
	change("elbv2:RemoveListenerCertificates", d.Remove, next)
	return err
}
