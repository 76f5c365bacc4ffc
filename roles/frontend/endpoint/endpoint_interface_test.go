package endpoint

import (
	"testing"

	"eucad/store/cloud"
)

func TestS3HostOfEndpoint(t *testing.T) {
	t.Parallel()
	e := cloud.Endpoint{ID: "vpce-0123456789abcdef0", Service: "s3", PrivateDNS: true}
	own, public := e.Host("test-1", ""), "s3.test-1.amazonaws.com"
	for host, want := range map[string]string{
		public: public, "logs." + public + ":443": public, "a.b." + public: public,
		"bucket." + own: "bucket." + own, "logs.bucket." + own: "bucket." + own, own: own, "10.0.0.5": "",
	} {
		if got := s3Host(host, e.DNS("test-1", "test-1a").All()); got != want {
			t.Errorf("s3Host(%q) = %q, want %q", host, got, want)
		}
	}
}
