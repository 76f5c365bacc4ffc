package integration

import (
	"cmp"
	"fmt"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"

	"eucad/api/protocol"
	"eucad/api/route53/wire"
	"eucad/store/cloud"
)

func decodeRESTXML(method, target, body string, in any) error {
	r := httptest.NewRequest(method, target, nil)
	r.Header.Set("Authorization", "AWS4-HMAC-SHA256 Credential=K/20300101/us-east-1/route53/aws4_request")
	x, err := protocol.Open("id", r, []*protocol.Model{wire.Model})
	return cmp.Or(err, x.SetBody([]byte(body)), x.Decode(in))
}

func TestDecodeRESTXML(t *testing.T) {
	const open, end = "<UpdateHealthCheckRequest>", "</UpdateHealthCheckRequest>"
	for _, tt := range []struct{ body, want string }{
		{`<?xml version="1.0"?>` + open + "<Port> 80 </Port><Inverted>1</Inverted>" + end, `"Inverted":true,"Port":80`},
		{open + "<SearchString> a<!-- b --><![CDATA[c]]>&#100;</SearchString>" + end, `"SearchString":" acd"`},
		{open + "<Regions/>" + end, `{"HealthCheckId":"h","Regions":[]}`},
		{open + "<Regions><member>a</member></Regions>" + end, "unknown or repeated"},
		{open + "<Regions>a</Regions>" + end, "cannot have the value"},
		{open + "<HealthCheckId>other</HealthCheckId>" + end, "unknown or repeated"},
		{open + "<Port>1</Port><Port>2</Port>" + end, "unknown or repeated"},
		{open + "<Port>1.5</Port>" + end, "cannot have the value"},
		{`<!DOCTYPE a [<!ENTITY e "1">]>` + open + "<Port>&e;</Port>" + end, "invalid character entity"},
		{open + "<Port>1</Port>", "unexpected EOF"},
		{open + end + open + end, "expected one"},
		{"{}", "is missing"},
	} {
		var in wire.UpdateHealthCheckInput
		err := decodeRESTXML(http.MethodPost, "/2013-04-01/healthcheck/h", tt.body, &in)
		got := fmt.Sprint(err)
		if err == nil {
			got = string(protocol.EncodeJSON(&in))
		}
		if !strings.Contains(got, tt.want) {
			t.Errorf("%s = %s, want %s", tt.body, got, tt.want)
		}
	}
}

// A body is refused as the caller's fault, or it survives being encoded and decoded again.
func FuzzRESTXML(f *testing.F) {
	f.Add(`<ChangeResourceRecordSetsRequest xmlns="https://route53.amazonaws.com/doc/2013-04-01/"><ChangeBatch><Changes>
		<Change><Action>UPSERT</Action><ResourceRecordSet><Name>a.</Name><Type>TXT</Type><TTL>10</TTL><ResourceRecords>
		<ResourceRecord><Value>"a&lt;&#13;"</Value></ResourceRecord></ResourceRecords><MultiValueAnswer>true
		</MultiValueAnswer></ResourceRecordSet></Change></Changes></ChangeBatch></ChangeResourceRecordSetsRequest>`)
	f.Fuzz(func(t *testing.T, body string) {
		var in, again wire.ChangeResourceRecordSetsInput
		err := decodeRESTXML(http.MethodPost, "/2013-04-01/hostedzone/Z/rrset", body, &in)
		if cloud.FaultCode(err) == "InvalidInput" {
			return
		}
		protocol.Validate(&in)
		method, target, encoded := wire.Model.EncodeRESTXML(&in)
		err = cmp.Or(err, decodeRESTXML(method, target.String(), string(encoded), &again))
		if err != nil || !reflect.DeepEqual(in, again) {
			t.Errorf("%q is encoded as %q, which differs: %v", body, encoded, err)
		}
	})
}
