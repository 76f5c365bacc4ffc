package connect

import (
	"bytes"
	"context"
	"crypto/rsa"
	"strconv"
	"time"

	"golang.org/x/crypto/ssh"

	"eucad/api/authz"
	"eucad/api/connect/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/base/textfile"
	"eucad/store/cloud"
)

const minRSABits = 2048

func (s *Server) authorizeSendKey(ctx context.Context, in *wire.SendSerialConsoleSSHPublicKeyInput) error {
	return s.opt.DB.Read(ctx, func(rx store.Rx) error {
		return s.authorize(ctx, rx, service.Account(ctx), *in.InstanceId)
	})
}

func (s *Server) sendKey(
	ctx context.Context, in *wire.SendSerialConsoleSSHPublicKeyInput,
) (*wire.SendSerialConsoleSSHPublicKeyOutput, error) {
	r := query.FromContext(ctx)
	key, err := parseKey(*in.SSHPublicKey)
	if err != nil {
		return nil, err
	}
	r.Note("SerialPort", strconv.FormatInt(query.Val(in.SerialPort), 10))

	g := NewGrant(*in.InstanceId, r.Call(), authz.From(ctx))
	err = s.opt.DB.Read(ctx, func(rx store.Rx) error {
		if err := checkAccount(ctx, rx, r.Account); err != nil {
			return err
		}
		_, err := g.running(ctx, rx)
		return err
	})
	if err != nil {
		return nil, err
	}
	if err := s.checkLimit(g); err != nil {
		return nil, err
	}
	if err := s.keys.add(g, key, time.Now()); err != nil {
		return nil, err
	}
	return &wire.SendSerialConsoleSSHPublicKeyOutput{RequestId: &r.ID, Success: new(true)}, nil
}

// parseKey reads one line of an authorized_keys file. Options and certificates would not be enforced, so they
// are refused.
func parseKey(text string) (ssh.PublicKey, error) {
	invalid := cloud.Faultf("InvalidArgsException", "SSHPublicKey must be one OpenSSH public key without options: "+
		"Ed25519, ECDSA, or RSA with at least %d bits.", minRSABits)
	if err := textfile.CheckUTF8(text); err != nil {
		return nil, cloud.Faultf("InvalidArgsException", "SSHPublicKey: %v.", err)
	}
	key, _, options, rest, err := ssh.ParseAuthorizedKey([]byte(text))
	if err != nil || len(options) > 0 || len(bytes.TrimSpace(rest)) > 0 {
		return nil, invalid
	}
	switch key.Type() {
	case ssh.KeyAlgoED25519, ssh.KeyAlgoSKED25519, ssh.KeyAlgoSKECDSA256,
		ssh.KeyAlgoECDSA256, ssh.KeyAlgoECDSA384, ssh.KeyAlgoECDSA521:
		return key, nil
	case ssh.KeyAlgoRSA:
		if key.(ssh.CryptoPublicKey).CryptoPublicKey().(*rsa.PublicKey).N.BitLen() >= minRSABits {
			return key, nil
		}
	}
	return nil, invalid
}
