package connect

import (
	"bytes"
	"context"
	"crypto/rsa"
	"regexp"
	"strconv"
	"time"

	"golang.org/x/crypto/ssh"

	"eucad/api/authz"
	"eucad/api/query"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/textfile"
)

// The members of SendSerialConsoleSSHPublicKey (EC2 Instance Connect API Reference, version 2018-04-02).
type (
	sendKeyInput struct {
		InstanceID   string `json:"InstanceId"`
		SerialPort   int
		SSHPublicKey string
	}
	sendKeyOutput struct {
		RequestID string `json:"RequestId"`
		Success   bool
	}
)

const (
	maxKeyLength = 4096 // as on AWS
	minRSABits   = 2048
)

var instanceID = regexp.MustCompile(`^i-[a-f0-9]{8,30}$`)

func (s *Server) authorizeSendKey(ctx context.Context, in *sendKeyInput) error {
	r := query.FromContext(ctx)
	r.Note("InstanceId", in.InstanceID) // for the audit record of a denial
	return s.opt.DB.Read(ctx, func(rx store.Rx) error { return s.authorize(ctx, rx, r.Account, in.InstanceID) })
}

func (s *Server) sendKey(ctx context.Context, in *sendKeyInput) (*sendKeyOutput, error) {
	r := query.FromContext(ctx)
	if r.Param("InstanceId") == "" { // the declaration does not run for the root user
		r.Note("InstanceId", in.InstanceID)
	}
	if !instanceID.MatchString(in.InstanceID) {
		return nil, cloud.Faultf("InvalidArgsException", "InstanceId '%s' is not the ID of an instance.",
			cloud.Clip(in.InstanceID))
	}
	if in.SerialPort != 0 {
		return nil, cloud.Faultf("InvalidArgsException", "SerialPort must be 0, not %d.", in.SerialPort)
	}
	key, err := parseKey(in.SSHPublicKey)
	if err != nil {
		return nil, err
	}
	r.Note("SerialPort", strconv.Itoa(in.SerialPort))

	g := NewGrant(in.InstanceID, r.Call(), authz.From(ctx))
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
	return &sendKeyOutput{RequestID: r.ID, Success: true}, nil
}

// parseKey reads one line of an authorized_keys file. Options and certificates would not be enforced, so they
// are refused.
func parseKey(text string) (ssh.PublicKey, error) {
	invalid := cloud.Faultf("InvalidArgsException", "SSHPublicKey must be one OpenSSH public key without options: "+
		"Ed25519, ECDSA, or RSA with at least %d bits.", minRSABits)
	if len(text) > maxKeyLength {
		return nil, invalid
	}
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
