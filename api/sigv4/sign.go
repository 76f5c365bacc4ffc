package sigv4

import (
	"net/http"
	"slices"
	"strings"
	"time"

	"eucad/store/cloud"
)

// Sign signs r with version 4, as an SDK does. payload is the body's SHA-256 in hex; for S3 it
// may be UNSIGNED-PAYLOAD. The signature covers the host and all X-Amz- headers.
func Sign(r *http.Request, c cloud.Credentials, region, service, payload string) {
	s := &signature{keyID: c.KeyID, region: region, service: service, at: time.Now().UTC(), signed: []string{"host"}}
	s.date = s.at.Format("20060102")
	r.Header.Set("X-Amz-Date", s.at.Format(basicTime))
	r.Header.Set(contentHash, payload)
	if c.Token != "" {
		r.Header.Set("X-Amz-Security-Token", c.Token)
	}
	for name := range r.Header {
		if strings.HasPrefix(name, "X-Amz-") {
			s.signed = append(s.signed, strings.ToLower(name))
		}
	}
	slices.Sort(s.signed)
	key, _ := new(keyCache).derive(c.Secret, s)
	rules := pathRules{clean: service != "s3", twice: service != "s3"}
	sum := s.compute(key, canonicalRequest(r, s, canonicalQuery(r.URL.RawQuery), payload, rules))
	r.Header.Set("Authorization", algorithm+" Credential="+c.KeyID+"/"+s.scope()+
		", SignedHeaders="+strings.Join(s.signed, ";")+", Signature="+sum)
}
