package iam

import (
	"testing"
	"testing/synctest"

	"eucad/store/cloud"
	"eucad/store/module/iam"
)

func TestLongHashQueueIsThrottled(t *testing.T) {
	defer func(old chan struct{}) { hashing = old }(hashing)
	synctest.Test(t, func(t *testing.T) {
		hashing = make(chan struct{}) // never has a free slot
		change := passwordChange{password: new("Three-classes")}
		if _, err := change.hash(t.Context(), &iam.LoginProfile{}); cloud.FaultCode(err) != cloud.TooManyCalls {
			t.Errorf("got %v, want %s", err, cloud.TooManyCalls)
		}
	})
}
