package cloudtrail

import (
	"cmp"
	"path"
	"slices"
	"strings"
	"unicode/utf8"

	"eucad/api/cloudtrail/wire"
	"eucad/api/query"
	"eucad/store/cloud"
	"eucad/store/cloud/audit"
)

const maxAttributeValue = 2000

// operatorName is the Username of the operator and of the cloud itself. No IAM name can contain a colon.
const operatorName = "eucad:operator"

func invalidAttribute(format string, args ...any) error {
	return cloud.Faultf("InvalidLookupAttributesException", format, args...)
}

// narrow limits a lookup to the events with an attribute.
func narrow(q *audit.Lookup, attributes []wire.LookupAttribute) error {
	if len(attributes) == 0 {
		return nil
	}
	if len(attributes) > 1 {
		return invalidAttribute("LookupAttributes can contain only one item.")
	}
	key, value := query.Val(attributes[0].AttributeKey), query.Val(attributes[0].AttributeValue)
	if value == "" || utf8.RuneCountInString(value) > maxAttributeValue {
		return invalidAttribute("AttributeValue must have 1 to %d characters.", maxAttributeValue)
	}
	switch key {
	case "EventId":
		q.ID = value
	case "EventName":
		q.Name = value
	case "ReadOnly":
		if value != "true" && value != "false" {
			return invalidAttribute("The value of ReadOnly must be true or false.")
		}
		q.ReadOnly = new(value == "true")
	case "EventSource":
		q.Text, q.Match = value, func(e *audit.Event) bool { return e.Source == value }
	case "AccessKeyId":
		q.Text, q.Match = value, func(e *audit.Event) bool { return e.Who.Key == value }
	case "Username":
		q.Match = func(e *audit.Event) bool { return username(e) == value }
		if value != operatorName { // which is in no record
			q.Text = value
		}
	case "ResourceName":
		q.NoListings, q.Text = true, value
		q.Match = hasResource(func(r resource) bool { return value == r.name || value == r.alias })
	case "ResourceType":
		q.NoListings, q.Match = true, hasResource(func(r resource) bool { return value == r.kind })
	default:
		return invalidAttribute("AttributeKey must be one of AccessKeyId, EventId, EventName, EventSource, ReadOnly, " +
			"ResourceName, ResourceType and Username.")
	}
	return nil
}

func hasResource(wanted func(resource) bool) func(*audit.Event) bool {
	return func(e *audit.Event) bool { return slices.ContainsFunc(resourcesOf(e), wanted) }
}

// username returns the name of a user or a session, or "" for a service, another account or an unsigned call.
func username(e *audit.Event) string {
	switch who := &e.Who; {
	case e.ByOperator():
		return operatorName
	case who.Type == string(cloud.RootUser):
		return cmp.Or(who.User, "root") // single sign-on names the person
	case strings.HasPrefix(who.ARN, "arn:aws:sts:"):
		return path.Base(who.ARN)
	}
	return e.Who.User
}
