package simtest

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"time"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/dlm"
	"eucad/store/module/ec2"
)

// scheduleEvery is the number of steps between new lifecycle policies.
const scheduleEvery = 25

// Freeze is slow to answer, so that other steps meet a frozen guest.
func (g *guard) Freeze(ctx context.Context, id string) error {
	err := g.Driver.Freeze(ctx, id)
	select {
	case <-time.After(10 * time.Second):
	case <-ctx.Done():
	}
	return err
}

// scheduleSnapshots creates a policy for an instance, which runs at once.
func (c *client) scheduleSnapshots() {
	i, ok := c.instance()
	if !ok {
		return
	}
	post := func(service, path, body string) {
		r, err := c.w.cloud.RESTRequest(context.Background(), i.account, service, "POST", path, []byte(body))
		if err != nil {
			c.w.t.Fatal(err)
		}
		w := httptest.NewRecorder()
		if c.w.front.handler.ServeHTTP(w, r); w.Code != http.StatusOK {
			c.w.failf("%s %s: %s", service, body, w.Body)
		}
	}
	name := fmt.Sprint("lifecycle", c.w.throws)
	post("iam", "/", "Version=2010-05-08&Action=CreateRole&RoleName="+name+"&AssumeRolePolicyDocument="+url.QueryEscape(
		`{"Statement": [{"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"Service": "dlm.amazonaws.com"}}]}`))
	post("iam", "/", "Version=2010-05-08&Action=AttachRolePolicy&RoleName="+name+
		"&PolicyArn=arn:aws:iam::aws:policy/service-role/AWSDataLifecycleManagerServiceRole")
	c.do(i.account, "CreateTags", "ResourceId.1", i.id, "Tag.1.Key", "backup", "Tag.1.Value", name)
	post("dlm", "/policies", fmt.Sprintf(`{"Description": "seed", "State": "ENABLED",
		"ExecutionRoleArn": "arn:aws:iam::%s:role/%s", "PolicyDetails": {
		"ResourceTypes": ["INSTANCE"], "TargetTags": [{"Key": "backup", "Value": %[2]q}],
		"Schedules": [{"CreateRule": {"Interval": 24}, "RetainRule": {"Count": 1}}]}}`, i.account, name))
}

// checkLifecycle requires that all guests are thawed, and that all runs and their snapshots have finished.
func (w *world) checkLifecycle() {
	for _, h := range w.hosts {
		if frozen := h.Driver.Frozen(); len(frozen) > 0 {
			w.failf("%v are still frozen on %s", frozen, h.Name)
		}
	}
	w.front.read(func(ctx context.Context, rx store.Rx) error {
		policies, err := dlm.Policies.All(ctx, rx)
		if err != nil {
			return err
		}
		for _, p := range policies {
			if len(p.Run.Left) > 0 {
				w.failf("%s has not finished its run: %+v", p.ID, p.Run)
			}
		}
		snapshots, err := ec2.Snapshots.All(ctx, rx)
		for _, s := range snapshots {
			if s.State == cloud.SnapshotPending {
				w.failf("%s of %s is still pending", s.ID, s.VolumeID)
			}
		}
		return err
	})
}
