package deliver

import (
	"context"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/authority"
	"eucad/store/module/ec2"
)

// guestCA returns the certificates that the guests of a VPC are to trust, in PEM.
func guestCA(ctx context.Context, rx store.Rx, v *cloud.Vpc) (string, error) {
	if !v.AWSNames.On() {
		return "", nil
	}
	ca, ok, err := ec2.GuestCA(ctx, rx)
	if !ok {
		return "", err
	}
	return string(authority.PEM(ca.Trusted()...)), nil
}
