package sns

import (
	"cmp"
	"context"
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	_ "crypto/sha1" // SignatureVersion 1
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"log/slog"
	"math/big"
	"net/http"
	"sync"
	"time"

	"eucad/store"
	"eucad/store/module/sns"
)

// CertificatePath is where anybody can get the certificate that verifies notifications.
const CertificatePath = "/_eucad/SimpleNotificationService.pem"

// An envelope is the JSON that an endpoint gets.
type envelope struct {
	Type              string
	MessageID         string `json:"MessageId"`
	SequenceNumber    string `json:",omitempty"`
	Token             string `json:",omitempty"`
	TopicARN          string `json:"TopicArn"`
	Subject           string `json:",omitempty"`
	Message           string
	SubscribeURL      string `json:",omitempty"`
	Timestamp         string
	SignatureVersion  string                                  `json:",omitempty"`
	Signature         []byte                                  `json:",omitempty"`
	SigningCertURL    string                                  `json:",omitempty"`
	UnsubscribeURL    string                                  `json:",omitempty"`
	MessageAttributes map[string]struct{ Type, Value string } `json:",omitempty"`
}

// sign follows "Verifying the signatures of Amazon SNS messages" in the SNS Developer Guide.
func (s *server) sign(ctx context.Context, t *topic, e *envelope) (err error) {
	if err := s.signer.load(ctx); err != nil {
		return err
	}
	algorithm := crypto.SHA1
	if t.SignatureVersion == "2" {
		algorithm = crypto.SHA256
	}
	h := algorithm.New()
	for _, field := range [][2]string{{"Message", e.Message}, {"MessageId", e.MessageID}, {"Subject", e.Subject},
		{"SubscribeURL", e.SubscribeURL}, {"Timestamp", e.Timestamp}, {"Token", e.Token}, {"TopicArn", e.TopicARN},
		{"Type", e.Type}} {
		if field[1] != "" {
			fmt.Fprintf(h, "%s\n%s\n", field[0], field[1])
		}
	}
	e.SignatureVersion, e.SigningCertURL = cmp.Or(t.SignatureVersion, "1"), s.url(CertificatePath)
	e.Signature, err = rsa.SignPKCS1v15(nil, s.signer.key, algorithm, h.Sum(nil))
	return err
}

// A signer has the cloud's signing key. Its certificate is self-signed: receivers trust the URL that it comes from.
type signer struct {
	db *store.DB

	mu          sync.Mutex
	key         *rsa.PrivateKey
	certificate []byte
}

func (s *signer) load(ctx context.Context) (err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.certificate != nil {
		return nil
	}
	if s.key, err = sns.SigningKey(ctx, s.db); err != nil {
		return fmt.Errorf("load SNS's signing key: %w", err)
	}
	// With fixed fields, each front end makes the same certificate.
	template := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "eucad SNS"},
		NotBefore: time.Unix(0, 0), NotAfter: time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC),
		KeyUsage: x509.KeyUsageDigitalSignature}
	s.certificate, err = x509.CreateCertificate(rand.Reader, template, template, s.key.Public(), s.key)
	return err
}

func (s *signer) serveCertificate(w http.ResponseWriter, r *http.Request) {
	if err := s.load(r.Context()); err != nil {
		slog.Debug("no signing certificate", "err", err)
		http.Error(w, "unavailable", http.StatusServiceUnavailable)
		return
	}
	w.Write(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.certificate}))
}
