package integration

import (
	"bytes"
	"context"
	"errors"
	"testing"

	"eucad/api/cloudformation/cfntest"
	"eucad/store"
	cfn "eucad/store/module/cloudformation"
)

// TestOldEventsShowNoDerivedSecret edits a stack's rows into what 0.11.0 wrote for a secret that it did not follow.
func TestOldEventsShowNoDerivedSecret(t *testing.T) {
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		const derived = "derived-from-the-password"
		s := c.Stack("s").Create(hiddenPassword+valueTemplate("a", "!Ref P")+
			"\n  Copy: {Type: AWS::SSM::Parameter, Properties: {Type: String, Value: "+derived+"}}", "P="+password)
		s.Call("DescribeStackEvents").OK(derived)
		s.Call("DetectStackResourceDrift", "--LogicalResourceId=Copy").OK(derived)
		s.Call("DescribeStackResourceDrifts").OK(derived)
		c.Must(c.Write(t.Context(), func(ctx context.Context, tx store.Tx) error {
			age := func(id string, sealed []byte) []byte {
				plain, err := tx.Unseal(sealed, cfn.SealLabel(id))
				if err != nil {
					t.Error(err)
				}
				return tx.Seal(bytes.ReplaceAll(plain, []byte(`,"Traced":true`), nil), cfn.SealLabel(id))
			}
			batches, err := cfn.EventBatches.All(ctx, tx)
			for _, b := range batches {
				b.Sealed = age(b.ID, b.Sealed)
				err = errors.Join(err, cfn.EventBatches.Put(ctx, tx, b))
			}
			rows, rowsErr := cfn.Resources.All(ctx, tx)
			for _, r := range rows {
				r.Sealed = age(r.ID, r.Sealed)
				err = errors.Join(err, cfn.Resources.Put(ctx, tx, r))
			}
			drifts, driftsErr := cfn.Drifts.All(ctx, tx)
			for _, d := range drifts {
				d.Sealed = age("drift "+d.ID, d.Sealed)
				err = errors.Join(err, cfn.Drifts.Put(ctx, tx, d))
			}
			return errors.Join(err, rowsErr, driftsErr)
		}))
		expectMasked(c, "a stored drift", s.Call("DescribeStackResourceDrifts").OK("IN_SYNC", "Value").Body, derived)
		expectMasked(c, "a new drift",
			s.Call("DetectStackResourceDrift", "--LogicalResourceId=Copy").OK("IN_SYNC", "Value").Body, derived)
		s = c.Stack(s.Call("DescribeStacks").OK().Field("StackId")).Delete()
		expectMasked(c, "an event", s.Call("DescribeStackEvents").OK("Copy", "DELETE_COMPLETE", "Value").Body, derived)
	})
}
