package imds

import (
	"context"
	"errors"
	"net/netip"
	"testing"
	"time"

	"eucad/store/cloud"
)

func TestSignaturesWhileFrontEndIsDown(t *testing.T) {
	t.Parallel()
	m, now, down, calls := sample(), launched, true, 0
	h := Handler(func(context.Context, netip.Addr) (cloud.Metadata, bool) { return m, true }, Options{
		TokenKey: testKey, Now: func() time.Time { return now },
		Sign: func(context.Context, string) (SignedDocument, error) {
			if calls++; down {
				return SignedDocument{}, errors.New("connection refused")
			}
			return sameSigner().Sign(m)
		}})
	const path, all = "/latest/dynamic/instance-identity/", "document\npkcs7\nrsa2048\nsignature"
	expect := func(list string, status, wantCalls int) {
		t.Helper()
		now = now.Add(signRetry)
		gotList, got := body(ask(h, "GET", path)), ask(h, "GET", path+"signature").StatusCode
		if gotList != list || got != status || calls != wantCalls {
			t.Errorf("got %q and %d after %d calls, want %q and %d after %d", gotList, got, calls, list, status, wantCalls)
		}
	}
	if got := ask(h, "GET", path+"document").StatusCode; got != 200 || calls > 0 {
		t.Errorf("the document: %d after %d calls", got, calls)
	}
	expect("document", 503, 1)
	down = false
	expect(all, 200, 2)
	down = true
	expect(all, 200, 2)
	m.Type = "m5.24xlarge"
	expect("document", 503, 3)
}
