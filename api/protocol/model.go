package protocol

import (
	"cmp"
	"errors"
	"net/http"
	"slices"

	"eucad/api/catalog"
	"eucad/api/sigv4"
	"eucad/store/cloud"
)

// A Model is what AWS's model says of an API as a whole.
type Model struct {
	catalog.API
	Known  []string // all actions, served or not, sorted
	Errors []Error
	Routes []Route
}

// An Error is a code that the API documents, with its HTTP status.
type Error struct {
	Code       string
	Status     int
	MessageKey string // in the JSON protocol, unless it is "message"
	QueryCode  string // in the Query protocol of a JSON API, if it differs; a Fault may have either code
}

// A Route is how a REST protocol names an action, and the status of its success.
type Route struct {
	Action, Method, Path string
	Status               int
}

// Knows reports whether AWS has an action.
func (m *Model) Knows(action string) bool {
	_, ok := slices.BinarySearch(m.Known, action)
	return ok
}

func (m *Model) isQuery() bool  { return m.isEC2() || m.Speaks("query") }
func (m *Model) isEC2() bool    { return m.Protocol == "ec2" }
func (m *Model) isLambda() bool { return m.Name == "lambda" }

// status returns the HTTP status of an error. Clients retry on 500 and 503.
func (m *Model) status(fault string) int { return m.describe(fault).Status }

// describe returns the error that has a code, with all of its fields set.
func (m *Model) describe(code string) Error {
	e := Error{Code: code, Status: cmp.Or(statuses[code], http.StatusBadRequest)}
	if i := slices.IndexFunc(m.Errors, func(e Error) bool { return e.Code == code }); i >= 0 {
		e = m.Errors[i]
	} else if i := slices.IndexFunc(m.Errors, func(e Error) bool { return e.QueryCode == code }); i >= 0 {
		e = m.Errors[i]
	}
	e.QueryCode, e.MessageKey = cmp.Or(e.QueryCode, e.Code), cmp.Or(e.MessageKey, "message")
	return e
}

// statuses are those of the errors that no model lists: the common ones, and EC2's.
var statuses = map[string]int{
	"AuthFailure":                http.StatusUnauthorized,
	"Blocked":                    http.StatusForbidden,
	"OptInRequired":              http.StatusForbidden,
	"AccessDenied":               http.StatusForbidden,
	"UnauthorizedOperation":      http.StatusForbidden,
	"InvalidClientTokenId":       http.StatusForbidden,
	"MissingAuthenticationToken": http.StatusForbidden,
	"SignatureDoesNotMatch":      http.StatusForbidden,
	"DryRunOperation":            http.StatusPreconditionFailed,
	"InternalError":              http.StatusInternalServerError,
	"InternalFailure":            http.StatusInternalServerError,
	cloud.NoAddressLeft:          http.StatusInternalServerError,

	"InsufficientInstanceCapacity": http.StatusInternalServerError,
	"InsufficientVolumeCapacity":   http.StatusInternalServerError,
	"RequestLimitExceeded":         http.StatusServiceUnavailable,
	"ExpiredToken":                 http.StatusForbidden,
	"ServiceUnavailable":           http.StatusServiceUnavailable,
	"Unavailable":                  http.StatusServiceUnavailable,
}

// AuthFault gives a refused signature the code that the API uses for it. EC2
// says AuthFailure for a wrong key and for a wrong signature alike.
func (m *Model) AuthFault(err error) error {
	e, ok := errors.AsType[*sigv4.Error](err)
	if !ok {
		return err
	}
	switch {
	case e.Reason == sigv4.Missing:
		return cloud.Faultf(cloud.NotSigned, "Request is missing Authentication Token: %s", e.Detail)
	case e.Reason == sigv4.Incomplete:
		return cloud.Faultf("IncompleteSignature", "%s", e.Detail)
	case e.Reason == sigv4.ExpiredToken && !m.isEC2():
		return cloud.Faultf("ExpiredToken", "%s", e.Detail)
	case (e.Reason == sigv4.Expired || e.Reason == sigv4.ExpiredToken) && m.isEC2():
		return cloud.Faultf("RequestExpired", "Request has expired. %s", e.Detail)
	case e.Reason == sigv4.Expired:
		return cloud.Faultf("SignatureDoesNotMatch", "Signature expired: %s", e.Detail)
	case e.Reason == sigv4.WrongScope && m.isEC2():
		return cloud.Faultf("AuthFailure", "%s", e.Detail)
	case e.Reason == sigv4.WrongScope:
		return cloud.Faultf("SignatureDoesNotMatch", "%s", e.Detail)
	case m.isEC2():
		return cloud.Faultf("AuthFailure", "AWS was not able to validate the provided access credentials")
	case e.Reason == sigv4.UnknownKey:
		return cloud.Faultf("InvalidClientTokenId", "The security token included in the request is invalid.")
	}
	return cloud.Faultf("SignatureDoesNotMatch",
		"The request signature we calculated does not match the signature you provided. Check your AWS Secret "+
			"Access Key and signing method.")
}
