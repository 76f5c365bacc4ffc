package certpem

import (
	"encoding/pem"
	"strings"

	"eucad/store/base/textfile"
)

// decode removes byte order marks, which joined files also have in the middle. Other text is only trimmed, as on AWS,
// because Terraform replaces a certificate that reads back differently.
func decode(text string) string {
	if decoded, err := textfile.ToUTF8([]byte(text)); err == nil { // else formatAdvice names the binary format
		text = strings.ReplaceAll(decoded, "\ufeff", "")
	}
	return strings.TrimSpace(text)
}

const convertPKCS7 = "it is in PKCS #7 format; convert it with openssl pkcs7 -print_certs"

// formatAdvice says what to do about a text without PEM blocks.
func formatAdvice(text string) string {
	const (
		pkcs7OID      = "\x2a\x86\x48\x86\xf7\x0d\x01\x07"
		pkcs12Version = "\x02\x01\x03\x30"
	)
	switch head := text[:min(len(text), 16)]; {
	case strings.HasPrefix(text, "LS0tLS1CRUdJT"):
		return "it is PEM that was encoded in Base64 once more; decode it"
	case len(text) < 2 || text[0] != 0x30 || text[1] < 0x80: // not a long ASN.1 sequence
		return "it has no -----BEGIN line; give the content of a PEM file, not its name"
	case strings.Contains(head, pkcs7OID):
		return convertPKCS7 + " -inform DER"
	case strings.Index(head, pkcs12Version) == 4:
		return "it is in PKCS #12 (PFX) format; convert it with openssl pkcs12 -nodes"
	}
	return "it is in DER format; convert it with openssl x509 -inform DER"
}

// blockAdvice says what to do about a block that is not a certificate. A damaged one is nil.
func blockAdvice(block *pem.Block) string {
	switch {
	case block == nil:
		return textfile.ErrPEMLayout.Error()
	case strings.HasPrefix(block.Type, "PKCS"), block.Type == "CMS":
		return convertPKCS7
	case strings.HasSuffix(block.Type, "REQUEST"):
		return "it is a signing request; give the certificate that the CA has issued for it"
	case strings.HasSuffix(block.Type, "KEY"):
		return "it is a key; remove it"
	}
	return "convert it with openssl x509"
}

func keyAdvice(text string) string {
	switch {
	case strings.Contains(text, "ENCRYPTED"):
		return "remove its passphrase with openssl pkey"
	case strings.Contains(text, "-----BEGIN") && !strings.Contains(text, "PRIVATE KEY"):
		return "this file has no private key"
	case strings.Contains(text, "-----BEGIN") && len(Blocks(text)) == 0:
		return textfile.ErrPEMLayout.Error()
	}
	return "convert it with openssl pkey"
}
