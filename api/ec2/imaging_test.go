package ec2_test

import (
	"strings"
	"testing"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// An instance that is shut down for an image restarts without a new placement, so it must not grow meanwhile.
func TestImagedInstanceCannotBeResized(t *testing.T) {
	t.Parallel()
	play(t, func(t *testing.T, c *site) {
		c.must("Action=RunInstances&ImageId=ami-#1&MinCount=1&MaxCount=1&InstanceType=t3.nano")
		c.settle()
		c.write(func(tx store.Tx) error {
			i, _, err := ec2.Instances.Find(c.ctx(), tx, c.random["i-#1"])
			if err != nil {
				return err
			}
			i.State, i.Imaging = cloud.Stopped, c.random["ami-#1"]
			return ec2.Instances.Put(c.ctx(), tx, i)
		})
		for _, form := range []string{
			"Action=ModifyInstanceAttribute&InstanceId=i-#1&InstanceType.Value=t3.large",
			"Action=ModifyInstancePlacement&InstanceId=i-#1&GroupName=",
		} {
			if _, body := c.call("alice", form); !strings.Contains(body, "IncorrectInstanceState") {
				t.Errorf("%s: %s", form, body)
			}
		}
	})
}
