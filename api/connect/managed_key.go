package connect

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"golang.org/x/crypto/ssh"

	"eucad/api/authz"
	"eucad/api/connect/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/hyper/attach"
	"eucad/store"
	"eucad/store/cloud"
)

const (
	pushTimeout = 10 * time.Second
	unavailable = "EC2InstanceUnavailableException"
)

func (s *Server) authorizeSendSSHKey(ctx context.Context, in *wire.SendSSHPublicKeyInput) error {
	p := authz.Permission{Action: serviceName + ":SendSSHPublicKey"}
	p.Keys.Add("ec2:osuser", *in.InstanceOSUser)
	return s.opt.DB.Read(ctx, func(rx store.Rx) error {
		return s.checkOnInstance(ctx, rx, p, service.Account(ctx), *in.InstanceId)
	})
}

// sendSSHKey calls the node instead of changing its plan, because clients log in as soon as they have the answer.
func (s *Server) sendSSHKey(ctx context.Context, in *wire.SendSSHPublicKeyInput) (*wire.SendSSHPublicKeyOutput, error) {
	r := query.FromContext(ctx)
	public, err := parseKey(*in.SSHPublicKey)
	if err != nil {
		return nil, err
	}
	key := cloud.ManagedKey{User: *in.InstanceOSUser, Fingerprint: ssh.FingerprintSHA256(public)}
	r.Note("InstanceOSUser", key.User)
	r.Note("Fingerprint", key.Fingerprint)
	var i cloud.Instance
	err = s.opt.DB.Read(ctx, func(rx store.Rx) (err error) {
		i, err = NewGrant(*in.InstanceId, r.Call(), nil).running(ctx, rx)
		return err
	})
	switch {
	case err != nil:
		return nil, err
	case in.AvailabilityZone != nil && *in.AvailabilityZone != i.Zone:
		return nil, cloud.Faultf("InvalidArgsException", "The instance '%s' is in the zone %s.", i.ID, i.Zone)
	case i.Metadata.Endpoint == "disabled":
		return nil, cloud.Faultf(unavailable, "The instance '%s' cannot read keys: its metadata service is disabled.", i.ID)
	}
	caller, _ := r.Call().Principal.Identity(r.Account)
	key.Record = fmt.Sprintf("#Timestamp=%d\n#Instance=%s\n#Caller=%s\n#Request=%s\n%s",
		time.Now().Add(cloud.ManagedKeyLifetime).Unix(), i.ID, caller, r.ID, ssh.MarshalAuthorizedKey(public))
	if err := s.sign(ctx, &key); err != nil {
		return nil, fmt.Errorf("sign an SSH key for %s: %w", i.ID, err)
	}
	if err := s.push(ctx, i, key); err != nil {
		return nil, err
	}
	return &wire.SendSSHPublicKeyOutput{RequestId: &r.ID, Success: new(true)}, nil
}

func (s *Server) push(ctx context.Context, i cloud.Instance, key cloud.ManagedKey) error {
	ctx, cancel := context.WithTimeout(ctx, pushTimeout)
	defer cancel()
	err := s.opt.PushKey(ctx, i, key)
	if err == nil {
		return nil
	}
	why, ok := errors.AsType[attach.Refusal](err)
	if !ok {
		slog.Warn("cannot push an SSH key", "instance", i.ID, "node", i.Node, "err", err)
		why = "its host does not answer, or is not running it now"
	}
	return cloud.Faultf(unavailable, "The key was not sent to '%s': %s.", i.ID, why)
}
