package vpc

import (
	"testing"

	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
)

// Only a race with another client causes this response, so no test of a page can.
func TestUnsuccessful(t *testing.T) {
	t.Parallel()
	out := &wire.DeleteVpcEndpointsOutput{}
	if err := unsuccessful(out); err != nil {
		t.Errorf("a success is reported as %v", err)
	}
	out.Unsuccessful = []wire.UnsuccessfulItem{{Error: &wire.UnsuccessfulItemError{Message: new("It is gone.")}}}
	if err := unsuccessful(out); err == nil || ui.Failed(err).Text != "It is gone." {
		t.Errorf("a failure is reported as %v", err)
	}
}
