package acm

import (
	"context"
	"crypto"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"fmt"
	"time"

	"eucad/store"
)

// Issuer is the organization in the CAs' names.
const Issuer = "eucad"

const (
	authorityYears = 30
	backdate       = time.Hour // for clients whose clocks are behind

	// cloudAuthority is the setting with the cloud's CA, which no account owns.
	cloudAuthority = "acm-ca"
)

// An authority is a root CA. It is created when it first signs.
type authority struct {
	AccountID string // "" for the cloud's
	KeyPair
}

var authorities = store.NewTable(store.Noun{Kind: "acm_authority", NotForHosts: "only the front end signs"},
	func(a *authority) (id, account string) { return a.AccountID, a.AccountID })

func (a *authority) label() string { return cloudAuthority + "/" + a.AccountID }

// findAuthority returns a CA, whose KeyPair is empty if it does not exist yet.
func findAuthority(ctx context.Context, rx store.Rx, account string) (a authority, err error) {
	if account != "" {
		a, _, err = authorities.Find(ctx, rx, account)
		a.AccountID = account
		return a, err
	}
	text, err := rx.Setting(ctx, cloudAuthority)
	if err == nil && text != "" {
		err = json.Unmarshal([]byte(text), &a)
	}
	return a, err
}

func (a *authority) create(ctx context.Context, tx store.Tx) error {
	key, err := GenerateKey(P256)
	if err != nil {
		return err
	}
	name := "eucad ACM cloud CA " + rand.Text()[:8] // a client may trust several clouds
	if a.AccountID != "" {
		name = "eucad ACM account CA " + a.AccountID
	}
	template := &x509.Certificate{Subject: pkix.Name{Organization: []string{Issuer}, CommonName: name},
		NotBefore: tx.Now().Add(-backdate), NotAfter: tx.Now().AddDate(authorityYears, 0, 0),
		IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return err
	}
	if a.KeyPair, err = newKeyPair(tx.Rx, der, key, a.label()); err != nil {
		return err
	}
	if a.AccountID != "" {
		return authorities.Add(ctx, tx, *a)
	}
	text, err := json.Marshal(a)
	if err != nil {
		return err
	}
	return tx.PutSetting(ctx, cloudAuthority, string(text))
}

// Sign issues a requested certificate with a new key. The caller has validated its names, and saves it.
func (c *Certificate) Sign(ctx context.Context, tx store.Tx, key crypto.Signer) error {
	owner := c.AccountID
	if c.CloudCA && !c.Withdrawn {
		owner = ""
	}
	ca, err := findAuthority(ctx, tx.Rx, owner)
	if err == nil && ca.Body == "" {
		err = ca.create(ctx, tx)
	}
	if err != nil {
		return fmt.Errorf("prepare the CA: %w", err)
	}
	parent, parentKey, err := ca.open(tx.Rx, ca.label())
	if err != nil {
		return fmt.Errorf("open the CA: %w", err)
	}
	// A renewal is valid from its predecessor's issue, so that one made while the clock was wrong still works.
	start := tx.Now()
	if c.Body != "" && c.Updated.Before(start) {
		start = c.Updated
	}
	c.Chain, c.Updated, c.Expires = ca.Body, tx.Now(), tx.Now().Add(lifetime).Truncate(time.Second)
	template := &x509.Certificate{Subject: pkix.Name{CommonName: c.Names[0]}, DNSNames: c.Names,
		NotBefore: start.Add(-backdate), NotAfter: c.Expires, BasicConstraintsValid: true,
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}}
	if c.Algorithm == RSA2048 {
		template.KeyUsage |= x509.KeyUsageKeyEncipherment
	}
	der, err := x509.CreateCertificate(rand.Reader, template, parent, key.Public(), parentKey)
	if err != nil {
		return err
	}
	c.KeyPair, err = newKeyPair(tx.Rx, der, key, c.ARN)
	return err
}
