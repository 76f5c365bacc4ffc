package page

import (
	"math"
	"reflect"

	"eucad/api/protocol"
	"eucad/api/query"
	route53 "eucad/api/route53/wire"
)

// All calls a listing until its last page, and returns the items of all pages. It changes the token in in.
func (r *Request) All[Out, T any](in any, items func(*Out) []T) ([]T, error) {
	all, _, err := r.First(math.MaxInt, in, items)
	return all, err
}

// First is All, but asks for no further page once it has n items. It returns whole pages, and reports whether
// there are more.
func (r *Request) First[Out, T any](n int, in any, items func(*Out) []T) (all []T, more bool, err error) {
	for more = true; more && len(all) < n; {
		out, err := r.Call[Out](in)
		if err != nil {
			return nil, false, err
		}
		all = append(all, items(out)...)
		more = turnPage(in, out)
	}
	return all, more, nil
}

// turnPage makes in ask for the page after out, and reports whether there is one.
func turnPage(in, out any) bool {
	if records, ok := out.(*route53.ListResourceRecordSetsOutput); ok { // its position has three members
		next := in.(*route53.ListResourceRecordSetsInput)
		next.StartRecordName, next.StartRecordType = records.NextRecordName, records.NextRecordType
		next.StartRecordIdentifier = records.NextRecordIdentifier
		return query.Val(records.IsTruncated)
	}
	next := *tokenOf(out)
	*tokenOf(in) = next
	return query.Val(next) != ""
}

// tokenOf returns the address of a message's page token.
func tokenOf(message any) **string {
	if f := reflect.ValueOf(message).Elem().FieldByName("NextToken"); f.IsValid() { // EC2's types have no roles
		return f.Addr().Interface().(**string)
	}
	return protocol.Member[string](message, "page-token")
}
