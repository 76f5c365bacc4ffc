package frontend

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"net"
	"net/http"
	"testing"

	"eucad/api/sigv4/sigv4test"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// TestEndpoint has an instance reach S3 by the endpoint of its route table, and no further
// than the endpoint's policy lets it.
func TestEndpoint(t *testing.T) {
	t.Parallel()
	s := newSite(t, func(o *Options) { o.Zones = []string{"eucad-1a"} })
	ctx := t.Context()
	var vpc cloud.Vpc
	var from cloud.Subnet
	var key, secret string
	write := func(f func(tx store.Tx) error) {
		t.Helper()
		if err := s.f.DB().Write(ctx, f); err != nil {
			t.Fatal(err)
		}
	}
	write(func(tx store.Tx) error {
		vpcs, err := ec2.Vpcs.All(ctx, tx)
		if err != nil {
			return err
		}
		vpc = vpcs[0]
		subnets, err := ec2.SubnetsOfVpc(ctx, tx.Rx, vpc.ID)
		if err != nil {
			return err
		}
		from = subnets[0]
		keys, err := store.AccessKeys.List(ctx, tx, vpc.AccountID)
		if err != nil {
			return err
		}
		key = keys[0].ID
		_, secret, _, err = tx.AccessKey(ctx, key)
		return err
	})
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true,
		DialContext: func(context.Context, string, string) (net.Conn, error) {
			ours, theirs := net.Pipe()
			go s.f.Endpoints.ServeS3(ctx, theirs, vpc.ID, from.CIDR.Addr().Next().Next().Next().Next())
			return ours, nil
		}}}
	asks := func(method, bucket, path, body string, want int) {
		t.Helper()
		r, err := http.NewRequest(method, "http://"+bucket+"s3.eucad-1.compute.internal/"+path, bytes.NewReader([]byte(body)))
		if err != nil {
			t.Fatal(err)
		}
		hash := sha256.Sum256([]byte(body))
		sigv4test.Sign(r, hex.EncodeToString(hash[:]), key, secret)
		resp, err := client.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		if resp.StatusCode != want {
			t.Errorf("%s %s %s: %s, want %d", method, bucket, path, resp.Status, want)
		}
	}
	asks("GET", "", "", "", http.StatusForbidden)

	e := cloud.Endpoint{ID: "vpce-1", AccountID: vpc.AccountID, VpcID: vpc.ID, Policy: cloud.AnyEndpointPolicy}
	write(func(tx store.Tx) error {
		tables, err := ec2.RouteTablesOfVpc(ctx, tx.Rx, vpc.ID)
		if err == nil {
			err = ec2.LeadToEndpoint(ctx, tx, &e, tables[0])
		}
		if err != nil {
			return err
		}
		return ec2.Endpoints.Put(ctx, tx, e)
	})
	asks("GET", "", "", "", http.StatusOK)
	asks("PUT", "", "mine", "", http.StatusOK)
	asks("PUT", "", "mine/a/b", "hello", http.StatusOK)
	asks("GET", "mine.", "a/b", "", http.StatusOK)

	e.Policy = `{"Statement": [{"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::mine/*"},
		{"Effect": "Deny", "Principal": "*", "Action": "*", "Resource": "*", "Condition": {"StringEquals": {"aws:SourceVpce": "vpce-2"}}}]}`
	write(func(tx store.Tx) error { return ec2.Endpoints.Put(ctx, tx, e) })
	asks("GET", "mine.", "a/b", "", http.StatusOK)
	asks("PUT", "", "mine/a/c", "hello", http.StatusForbidden)
	asks("GET", "", "", "", http.StatusForbidden)
}
