package s3

import (
	"cmp"
	"encoding/xml"
	"strconv"
	"strings"

	"eucad/store/cloud"
)

// A website is the configuration of a bucket's website endpoint.
type website struct {
	RedirectAllRequestsTo *struct {
		HostName string
		Protocol string `xml:",omitempty"`
	}
	IndexDocument *struct{ Suffix string }
	ErrorDocument *struct{ Key string }
	RoutingRules  *struct{ RoutingRule []routingRule }
}

type routingRule struct {
	Condition *routingCondition
	Redirect  redirect
}

type routingCondition struct {
	KeyPrefixEquals             *string
	HttpErrorCodeReturnedEquals string `xml:",omitempty"`
}

// A redirect changes parts of the requested URL. An empty replacement differs from none.
type redirect struct {
	Protocol, HostName, HttpRedirectCode string `xml:",omitempty"`
	ReplaceKeyPrefixWith, ReplaceKeyWith *string
}

const maxRoutingRules = 50

var errNoWebsite = cloud.Faultf("NoSuchWebsiteConfiguration",
	"The specified bucket does not have a website configuration")

func (c *call) putWebsite() error {
	var in website
	if err := c.readXML(&in); err != nil {
		return err
	}
	if err := in.check(); err != nil {
		return err
	}
	return c.set("website", documentText(struct {
		XMLName xml.Name `xml:"http://s3.amazonaws.com/doc/2006-03-01/ WebsiteConfiguration"`
		website
	}{website: in}))
}

func (w *website) check() error {
	all := w.RedirectAllRequestsTo
	switch {
	case all != nil && (w.IndexDocument != nil || w.ErrorDocument != nil || w.RoutingRules != nil):
		return invalidArg("RedirectAllRequestsTo", "not null",
			"RedirectAllRequestsTo cannot be provided in conjunction with other Routing Rules.")
	case all != nil && all.HostName == "":
		return malformedXML("RedirectAllRequestsTo needs a HostName")
	case all != nil:
		return redirect{Protocol: all.Protocol, HostName: all.HostName}.check()
	case w.IndexDocument == nil:
		return invalidArg("IndexDocument", "null",
			"A value for IndexDocument Suffix must be provided if RedirectAllRequestsTo is empty")
	case w.IndexDocument.Suffix == "" || strings.Contains(w.IndexDocument.Suffix, "/"):
		return invalidArg("IndexDocument", w.IndexDocument.Suffix, "The IndexDocument Suffix is not well formed")
	case w.ErrorDocument != nil && w.ErrorDocument.Key == "":
		return cloud.Faultf("InvalidArgument", "The ErrorDocument Key is not well formed")
	case w.RoutingRules == nil:
		return nil
	}
	rules := w.RoutingRules.RoutingRule
	if len(rules) == 0 {
		return malformedXML("RoutingRules needs at least one RoutingRule")
	}
	if len(rules) > maxRoutingRules {
		return cloud.Faultf("InvalidRequest", "%d routing rules provided, the number of routing rules in a website "+
			"configuration is limited to %d.", len(rules), maxRoutingRules)
	}
	for _, r := range rules {
		if err := cmp.Or(r.Condition.check(), r.Redirect.check()); err != nil {
			return err
		}
	}
	return nil
}

func (c *routingCondition) check() error {
	switch {
	case c == nil:
	case *c == routingCondition{}:
		return cloud.Faultf("InvalidRequest", "Condition cannot be empty. To redirect all requests without a "+
			"condition, the condition element shouldn't be present.")
	case c.HttpErrorCodeReturnedEquals != "" && !isStatus(c.HttpErrorCodeReturnedEquals, 400, 599):
		return cloud.Faultf("InvalidRequest", "The provided HTTP error code (%s) is not valid. Valid codes are 4XX or "+
			"5XX.", cloud.Clip(c.HttpErrorCodeReturnedEquals))
	}
	return nil
}

func (r redirect) check() error {
	switch {
	case r == redirect{}:
		return malformedXML("a RoutingRule needs a Redirect with at least one element")
	case r.Protocol != "" && r.Protocol != "http" && r.Protocol != "https":
		return cloud.Faultf("InvalidRequest", "Invalid protocol, protocol can be http or https. If not defined the "+
			"protocol will be selected automatically.")
	case r.ReplaceKeyPrefixWith != nil && r.ReplaceKeyWith != nil:
		return cloud.Faultf("InvalidRequest", "You can only define ReplaceKeyPrefix or ReplaceKey but not both.")
	case r.HttpRedirectCode != "" && !isStatus(r.HttpRedirectCode, 301, 399):
		return cloud.Faultf("InvalidRequest", "The provided HTTP redirect code (%s) is not valid. Valid codes are 3XX "+
			"except 300.", cloud.Clip(r.HttpRedirectCode))
	}
	return nil
}

func isStatus(text string, lowest, highest int) bool {
	n, err := strconv.Atoi(text)
	return err == nil && len(text) == 3 && lowest <= n && n <= highest
}

// route returns the first rule for a key and the status of its answer, and the prefix that the
// rule matched. The status 0 selects the rules that apply before the object is looked up.
func (w *website) route(key string, status int) (to *redirect, prefix string) {
	if w.RoutingRules == nil {
		return nil, ""
	}
	for _, r := range w.RoutingRules.RoutingRule {
		condition := cmp.Or(r.Condition, new(routingCondition))
		prefix = *cmp.Or(condition.KeyPrefixEquals, new(string))
		if cmp.Or(condition.HttpErrorCodeReturnedEquals, "0") == strconv.Itoa(status) && strings.HasPrefix(key, prefix) {
			return &r.Redirect, prefix
		}
	}
	return nil, ""
}
