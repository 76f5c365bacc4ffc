package e2e

import (
	"errors"
	"strings"
	"testing"

	"eucad/scripts/tier"
)

// TestSiteIsClosedToTenants subscribes two web servers of the lab's private network, of which the operator has opened
// one. Package linux tests the same rule for guests.
func TestSiteIsClosedToTenants(t *testing.T) {
	tier.Require(t, tier.Site)
	t.Parallel()
	l := newLab(t, `host outside -
host printer - lan=10.77.0.2/24
host mirror  - lan=10.77.0.3/24
host front   - lan=10.77.0.1/24 -- --role all --guests-reach 10.77.0.3/32
`)
	front, printer, mirror := l.front("front"), l.serveWeb("printer", l.dir+"/ca"), l.serveWeb("mirror", l.dir+"/ca")
	topic, _ := front.aws("sns", "create-topic", "--name", "news", "--output", "text")
	subscribe := func(url string) (string, error) {
		return front.aws("sns", "subscribe", "--topic-arn", topic, "--protocol", "http", "--notification-endpoint", url)
	}
	front.eventually("the open server gets a request", func() error {
		if out, _ := subscribe("http://10.77.0.3/open"); mirror.Len() == 0 {
			return errors.New(out)
		}
		return nil
	})
	if out, err := subscribe("http://10.77.0.2/closed"); err == nil || !strings.Contains(out, "--guests-reach") {
		t.Errorf("subscribing the closed server: %v, %s", err, out)
	}
	if printer.Len() > 0 {
		t.Errorf("the closed server got requests for %s", printer)
	}
}
