package route53

import (
	"cmp"
	"context"
	"net/netip"
	"net/url"
	"slices"
	"time"

	"eucad/api/protocol"
	"eucad/api/query"
	"eucad/api/route53/wire"
	"eucad/api/service"
	"eucad/net/dns/record"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/route53"
)

// parseConfig validates a health check, and fills in AWS's defaults.
func parseConfig(ctx context.Context, r store.Reader, in *wire.HealthCheckConfig) (record.HealthCheck, error) {
	c := record.HealthCheck{Type: record.CheckType(*in.Type), Inverted: query.Val(in.Inverted),
		Disabled: query.Val(in.Disabled), Host: query.Val(in.FullyQualifiedDomainName), Port: uint16(query.Val(in.Port)),
		Path: query.Val(in.ResourcePath), Search: query.Val(in.SearchString), SNI: query.Val(in.EnableSNI),
		Interval:         time.Duration(query.Val(in.RequestInterval)) * time.Second,
		FailureThreshold: int(query.Val(in.FailureThreshold)), HealthThreshold: int(query.Val(in.HealthThreshold)),
		Children: slices.Compact(slices.Sorted(slices.Values(in.ChildHealthChecks)))}
	if text := query.Val(in.IPAddress); text != "" {
		// Sites may use private ranges as public ones, so the checkers decide about those.
		if c.Addr, _ = netip.ParseAddr(text); !c.Addr.IsGlobalUnicast() || c.Addr.Zone() != "" || c.Addr.Is4In6() {
			return c, invalid("The IP address %s is invalid or forbidden.", text)
		}
	}
	switch c.Type {
	case record.Calculated:
		return c, checkCalculated(ctx, r, &c)
	case record.HTTP, record.HTTPMatch:
		c.Port = cmp.Or(c.Port, 80)
	case record.HTTPS, record.HTTPSMatch:
		c.Port, c.SNI = cmp.Or(c.Port, 443), c.SNI || in.EnableSNI == nil
	case record.TCP:
	default:
		return c, invalid("Health checks of type %s are not supported by this cloud.", c.Type)
	}
	c.Interval, c.FailureThreshold = cmp.Or(c.Interval, 30*time.Second), cmp.Or(c.FailureThreshold, 3)
	return c, checkEndpoint(&c)
}

func checkEndpoint(c *record.HealthCheck) error {
	_, badHost := record.NormalizeHost(c.Host)
	_, badPath := url.ParseRequestURI("/" + c.Path)
	switch {
	case c.Children != nil || c.HealthThreshold != 0:
		return invalid("Only a calculated health check can have ChildHealthChecks and a HealthThreshold.")
	case c.Host == "" && !c.Addr.IsValid():
		return invalid("A health check must have an IPAddress or a FullyQualifiedDomainName.")
	case c.Host != "" && (badHost != nil || !protocol.Matches(`[\w.-]+`, c.Host)):
		return invalid("The FullyQualifiedDomainName '%s' is not a host name.", cloud.Clip(c.Host))
	case c.Port == 0:
		return invalid("A TCP health check must have a Port.")
	case c.Type == record.TCP && c.Path != "":
		return invalid("A TCP health check cannot have a ResourcePath.")
	case badPath != nil || !protocol.Matches(`[!-~]*`, c.Path):
		return invalid("The ResourcePath '%s' is not a valid URL path.", cloud.Clip(c.Path))
	case (c.Type == record.HTTPMatch || c.Type == record.HTTPSMatch) != (c.Search != ""):
		return invalid("The types HTTP_STR_MATCH and HTTPS_STR_MATCH need a SearchString, and no other can have one.")
	case c.SNI && c.Type != record.HTTPS && c.Type != record.HTTPSMatch:
		return invalid("Only an HTTPS health check can have EnableSNI.")
	case c.Interval != 10*time.Second && c.Interval != 30*time.Second:
		return invalid("The RequestInterval must be 10 or 30.")
	}
	return nil
}

func checkCalculated(ctx context.Context, r store.Reader, c *record.HealthCheck) error {
	if c.Addr.IsValid() || c.Host+c.Path+c.Search != "" || c.Port != 0 || c.SNI || c.Interval != 0 ||
		c.FailureThreshold != 0 {
		return invalid("A calculated health check can have only ChildHealthChecks, HealthThreshold, Inverted and Disabled.")
	}
	children, err := route53.HealthChecks.Among(ctx, r, c.Children)
	if err != nil {
		return err
	}
	for _, id := range c.Children {
		switch child := children[id]; {
		case child == nil || child.AccountID != service.Account(ctx):
			return invalid("The child health check %s does not exist.", id)
		case child.Config.Type == record.Calculated:
			return invalid("The child health check %s cannot be a calculated health check.", id)
		}
	}
	return nil
}

func wireConfig(c *record.HealthCheck) *wire.HealthCheckConfig {
	out := &wire.HealthCheckConfig{Type: new(string(c.Type)), Inverted: &c.Inverted, Disabled: &c.Disabled}
	if c.Type == record.Calculated {
		out.ChildHealthChecks, out.HealthThreshold = c.Children, new(int64(c.HealthThreshold))
		return out
	}
	out.IPAddress, out.FullyQualifiedDomainName = optionalAddr(c.Addr), service.Optional(c.Host)
	out.Port, out.EnableSNI, out.MeasureLatency = new(int64(c.Port)), &c.SNI, new(false)
	out.ResourcePath, out.SearchString = service.Optional(c.Path), service.Optional(c.Search)
	out.RequestInterval, out.FailureThreshold = new(int64(c.Interval/time.Second)), new(int64(c.FailureThreshold))
	return out
}

func optionalAddr(addr netip.Addr) *string {
	if !addr.IsValid() {
		return nil
	}
	return new(addr.String())
}

// updated applies an update to c, and returns c.
func updated(c *wire.HealthCheckConfig, in *wire.UpdateHealthCheckInput) *wire.HealthCheckConfig {
	for _, name := range in.ResetElements {
		switch name {
		case "FullyQualifiedDomainName":
			c.FullyQualifiedDomainName = nil
		case "ResourcePath":
			c.ResourcePath = nil
		case "ChildHealthChecks":
			c.ChildHealthChecks = nil
		}
	}
	if in.ChildHealthChecks != nil {
		c.ChildHealthChecks = in.ChildHealthChecks
	}
	c.Disabled = cmp.Or(in.Disabled, c.Disabled)
	c.EnableSNI = cmp.Or(in.EnableSNI, c.EnableSNI)
	c.FailureThreshold = cmp.Or(in.FailureThreshold, c.FailureThreshold)
	c.FullyQualifiedDomainName = cmp.Or(in.FullyQualifiedDomainName, c.FullyQualifiedDomainName)
	c.HealthThreshold = cmp.Or(in.HealthThreshold, c.HealthThreshold)
	c.IPAddress = cmp.Or(in.IPAddress, c.IPAddress)
	c.Inverted = cmp.Or(in.Inverted, c.Inverted)
	c.Port = cmp.Or(in.Port, c.Port)
	c.ResourcePath = cmp.Or(in.ResourcePath, c.ResourcePath)
	c.SearchString = cmp.Or(in.SearchString, c.SearchString)
	return c
}
