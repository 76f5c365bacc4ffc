package frontend

import (
	"context"
	"crypto/ed25519"
	"encoding/hex"
	"errors"
	"net"

	"golang.org/x/crypto/ssh"

	"eucad/api/authz"
	"eucad/api/connect"
	"eucad/api/iam/directory"
	"eucad/api/sigv4"
	"eucad/roles/frontend/zones"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/authority"
	"eucad/store/module/ec2"
)

// openSerialSSH claims the address of --serial-ssh. The host key is in the store, so that it survives a restore
// on another host.
func (f *FrontEnd) openSerialSSH(ctx context.Context) error {
	var text string
	err := f.db.Write(ctx, func(tx store.Tx) (err error) {
		text, err = zones.EnsureSetting(ctx, tx, "ssh-host-key", newPageKey)
		return err
	})
	if err != nil {
		return err
	}
	seed, err := hex.DecodeString(text)
	if err != nil || len(seed) != ed25519.SeedSize {
		return errors.New("the stored SSH host key is damaged: restore a backup")
	}
	hostKey, err := ssh.NewSignerFromKey(ed25519.NewKeyFromSeed(seed))
	if err != nil {
		return err
	}
	f.hostKey = hostKey
	return f.Sockets.ListenSSH()
}

// SerialSSH returns the address and the public key of the SSH server for serial consoles, or nil if there is none.
func (f *FrontEnd) SerialSSH() (net.Addr, ssh.PublicKey) {
	if f.hostKey == nil {
		return nil, nil
	}
	return f.Sockets.SSH.Addr(), f.hostKey.PublicKey()
}

func (f *FrontEnd) newConnect() *connect.Server {
	return connect.NewServer(connect.Options{DB: f.db, Region: f.cfg.Region, Trail: f.gate.Trail, Attach: f.Guests.Attach,
		PushKey: f.Guests.PushKey, GuestCA: f.ensureGuestCA,
		Identify: func(ctx context.Context, call cloud.Call) (*authz.Identity, error) {
			id, err := f.gate.Reidentify(ctx, call)
			if errors.Is(err, sigv4.ErrNoKey) || errors.Is(err, directory.ErrDeleted) {
				return nil, cloud.Faultf("AuthFailure", "Your credentials have expired or were revoked.")
			}
			return id, err
		}})
}

// ensureGuestCA writes only if the CA is missing, so that logins work while the disk is full.
func (f *FrontEnd) ensureGuestCA(ctx context.Context) (ca authority.State, err error) {
	var ok bool
	err = f.db.Read(ctx, func(rx store.Rx) (err error) {
		ca, ok, err = ec2.GuestCA(ctx, rx)
		return err
	})
	if err == nil && !ok {
		err = f.db.Write(ctx, func(tx store.Tx) (err error) {
			ca, err = ec2.EnsureGuestCA(ctx, tx)
			return err
		})
	}
	return ca, err
}
