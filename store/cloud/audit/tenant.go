package audit

import (
	"slices"
	"strings"

	"eucad/store/base/arn"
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

// These lists have the operator's actions of which an account's history tells, and the parameters that it shows. Other
// actions, such as the migration of an instance, concern hosts.
var (
	disclosedActions = []string{"CreateAccount", "CloseAccount", "DeleteAccount", "SuspendAccount", "ResumeAccount",
		"SetLimits", "PutAccountPolicy", "DeleteAccountPolicy", "AssignDomain", "RemoveDomain", "GetCredentials",
		"CreateAccessKey", "DisableAccessKey", "EnableAccessKey", "DeleteAccessKey", "CreateLoginLink", "RevokeSessions",
		"ResetKeyPolicy", "LiftLock", "PurgeRecycleBinEntry", "RestoreFromBackup", "StopInstance", "TerminateInstance",
		"GetConsole", InstanceStopped, InstanceTerminated}
	disclosedParameters = []string{"id", "resource", "domain", "user", "set", "stop", "force", "stateReason"}
)

// inHistoryOf reports whether an account's history has the event. Anybody can name an account in a call, so a call
// from outside counts only if it has succeeded, or if the account's own identity provider vouches for the caller.
func (e *Event) inHistoryOf(account string) bool {
	caller, owner := e.Tenants()
	switch {
	case account == "" || e.Category != Management:
		return false
	case e.ByOperator():
		return e.Recipient == account && e.Error == "" && slices.Contains(disclosedActions, e.Name)
	case account == owner:
		return e.Error == "" || e.Who.Account == "" && e.Who.Type != unknown
	}
	return account == caller
}

// hiddenAddress replaces the address of an operator.
const hiddenAddress = "eucad"

// ForTenant returns the event as an account gets it: without what only operators or another account may know. It
// names each field that it copies, so that a new one stays hidden.
func (e Event) ForTenant(account, region string) Event {
	out := Event{Version: e.Version, Who: e.Who.forTenant(account), Time: e.Time, Source: e.Source, Name: e.Name,
		Region: region, From: hiddenAddress, Error: e.Error, Parameters: map[string]string{}, RequestID: e.RequestID,
		ID: e.ID, ReadOnly: e.ReadOnly, Type: e.Type, Category: e.Category, Recipient: account}
	for name, value := range e.Parameters {
		if !e.ByOperator() || slices.Contains(disclosedParameters, name) {
			first := min(len(name), 1) // rules written for AWS expect groupId, not GroupId
			out.Parameters[strings.ToLower(name[:first])+name[first:]] = value
		}
	}
	if e.ByOperator() {
		return out
	}
	if e.Additional["Operator"] != "Yes" { // of a login
		out.From, out.Agent = e.From, e.Agent
	}
	if mfa, ok := e.Additional["MFAUsed"]; ok {
		out.Additional = map[string]string{"MFAUsed": mfa}
	}
	for _, r := range e.Resources { // of a call from outside, those in the caller's account are left out
		if owner := arn.Parse(r.ARN).Account; e.Who.Account == account || owner == "" || owner == account {
			out.Resources = append(out.Resources, r)
		}
	}
	out.Response, out.FromConsole = e.Response, e.FromConsole
	if out.Response == nil {
		out.Response = e.responseElements()
	}
	return out
}

func (who *Identity) forTenant(account string) Identity {
	switch {
	case who.Type == operator, who.Type == unknown: // an unknown caller's key is only a claim
		return Identity{Type: who.Type}
	case who.Account != "" && who.Account != account:
		return Identity{Type: "AWSAccount", ID: who.ID, Account: who.Account}
	}
	return *who
}
