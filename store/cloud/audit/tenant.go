package audit

import (
	"maps"
	"strings"
)

// Tenants returns the accounts that may see the event: the caller's, and the owner of what it has called. Either may
// be "".
//
// A service's own reads and data calls are for nobody. Delivering an event makes such calls, so a rule for all calls
// would trigger itself.
func (e *Event) Tenants() (caller, owner string) {
	delivers := e.ReadOnly || e.Category == Data || e.Name == "CreateLogStream"
	switch {
	case e.Who.Type == operator, delivers && (e.internal || e.Who.Type == "AWSService"):
		return "", ""
	case e.Recipient == e.Who.Account:
		return e.Who.Account, ""
	}
	return e.Who.Account, e.Recipient
}

// ForTenant returns the event as one of its Tenants gets it: without what only operators or the other account may know.
func (e Event) ForTenant(account, region string) Event {
	if e.Response == nil {
		e.Response = e.responseElements()
	}
	if e.Who.Account != "" && e.Who.Account != account {
		e.Who = Identity{Type: "AWSAccount", ID: e.Who.ID, Account: e.Who.Account}
	}
	e.Region, e.Recipient, e.Message, e.Additional = region, account, "", maps.Clone(e.Additional)
	maps.DeleteFunc(e.Additional, func(name, _ string) bool { return name != "MFAUsed" })
	given := e.Parameters
	e.Parameters = make(map[string]string, len(given))
	for name, value := range given { // rules written for AWS expect groupId, not GroupId
		first := min(len(name), 1)
		e.Parameters[strings.ToLower(name[:first])+name[first:]] = value
	}
	return e
}
