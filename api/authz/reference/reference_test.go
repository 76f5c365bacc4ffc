package reference

import (
	"slices"
	"testing"
)

func TestActions(t *testing.T) {
	actions := Actions("ec2")
	stop := actions[slices.IndexFunc(actions, func(a Action) bool { return a.Name == "ec2:StopInstances" })]
	if len(stop.Resources) != 1 || stop.Resources[0].Type != "instance" || !stop.Resources[0].Required {
		t.Fatalf("resources of StopInstances = %v, want a required instance", stop.Resources)
	}
	for key, want := range map[string]bool{"EC2:instancetype": true, "aws:ResourceTag/a": true, "ec2:Instance": false} {
		if got := stop.Resources[0].Keys.Has(key); got != want {
			t.Errorf("Has(%q) = %v, want %v", key, got, want)
		}
	}
	if got := Actions("dynamodb"); got != nil {
		t.Errorf("Actions(dynamodb) = %v, want nil", got)
	}
}
