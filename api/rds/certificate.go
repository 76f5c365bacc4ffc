package rds

import (
	"context"
	"crypto/sha1"
	"fmt"
	"slices"

	"eucad/api/rds/wire"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/authority"
	"eucad/store/module/ec2"
)

// certificateNames all stand for the CA that signs the certificates of guests. The first is the default.
var certificateNames = []string{"rds-ca-rsa2048-g1", "rds-ca-rsa4096-g1", "rds-ca-ecc384-g1"}

func certificateNotFound(name string) error {
	return cloud.Faultf("CertificateNotFound", "Certificate not found: %s. Use %s.", cloud.Clip(name),
		certificateNames[0])
}

func (s *server) describeCertificates(
	ctx context.Context, in *wire.DescribeCertificatesInput,
) (*wire.DescribeCertificatesOutput, error) {
	names := certificateNames
	if name := in.CertificateIdentifier; name != nil {
		names = []string{*name}
		if !slices.Contains(certificateNames, *name) {
			return nil, certificateNotFound(*name)
		}
	}
	ca, err := s.guestCA(ctx)
	if err != nil {
		return nil, err
	}
	page, err := service.PageOf(ctx, names, func(name *string) string { return *name })
	return &wire.DescribeCertificatesOutput{DefaultCertificateForNewLaunches: &certificateNames[0],
		Certificates: service.Convert(page, func(name *string) wire.Certificate {
			return wire.Certificate{CertificateIdentifier: name, CertificateType: new("CA"), CustomerOverride: new(false),
				CertificateArn: new("arn:aws:rds:" + s.Site.Region + "::cert:" + *name),
				Thumbprint:     new(fmt.Sprintf("%x", sha1.Sum(ca.Cert.Raw))),
				ValidFrom:      &ca.Cert.NotBefore, ValidTill: &ca.Cert.NotAfter}
		})}, err
}

// guestCA creates the CA on its first use.
func (s *server) guestCA(ctx context.Context) (ca authority.State, _ error) {
	var ok bool
	err := s.DB.Read(ctx, func(rx store.Rx) (err error) {
		ca, ok, err = ec2.GuestCA(ctx, rx)
		return err
	})
	if ok || err != nil {
		return ca, err
	}
	err = s.DB.Write(ctx, func(tx store.Tx) (err error) {
		ca, err = ec2.EnsureGuestCA(ctx, tx)
		return err
	})
	return ca, err
}
