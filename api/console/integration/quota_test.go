package integration

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"testing"

	"eucad/api/admin"
	"eucad/api/console/consoletest"
	"eucad/api/service/servicetest"
	"eucad/store"
)

func TestQuotas(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	s.Must(s.Write(t.Context(), func(ctx context.Context, tx store.Tx) error {
		a, _, err := store.Accounts.Find(ctx, tx, s.Root.Account)
		if err != nil {
			return err
		}
		if err := a.Limits.Change("gp3-gib=30", "gp2-gib=unlimited", "spot-vcpus=0"); err != nil {
			return err
		}
		return store.Accounts.Put(ctx, tx, a)
	}))
	for _, volumeType := range []string{"gp3", "gp2"} {
		s.Root.Query("ec2:CreateVolume", "AvailabilityZone", "test-1a", "Size", "7", "VolumeType", volumeType).OK()
	}
	b := s.Login(s.ReadOnlyUser())
	b.Get("/quotas?service=Storage").Has("gp3-gib Storage 7 of 30 30", "gp2-gib Storage 7 Unlimited", "object-gib")
	b.Get("/quotas").Has("spot-vcpus Compute None allowed", "eucad account limit first").Lacks("Not allowed")
	b.Get("/quotas?service=Network").Has("Subnets per VPC", "Application Load Balancers", "hosted-zones")
	var all []admin.Limit
	s.Must(json.Unmarshal(s.Admin(http.MethodGet, "/accounts/first/limits"), &all))
	b.Get("/quotas").Has(fmt.Sprint("1–50 of ", len(all)))
	b.Get("/quotas?service=IAM").Has("iam-users IAM 1 Unlimited").Lacks("gp3")

	limited := s.Root.AddUser("limited",
		servicetest.Policy(`"Effect": "Allow", "Action": "servicequotas:ListServiceQuotas", "Resource": "*"`))
	s.Login(limited).Get("/quotas?q=gp3").Has("Not allowed", "gp3-gib Storage – 30")
	s.Login(limited).Get("/quotas?q=iam").Lacks("iam-users")
	s.Login(s.Root.AddUser("nobody")).Get("/quotas").Is(http.StatusForbidden)
}
