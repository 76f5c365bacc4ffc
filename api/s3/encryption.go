package s3

import (
	"cmp"
	"crypto/md5"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"net/http"
	"slices"
	"strings"

	"eucad/store/cloud"
	"eucad/store/object"
)

const (
	aes256            = "AES256"
	encryptionSetting = "encryption"

	// alwaysEncrypted is the setting of a bucket that uses AES256 unless its owner has set another default.
	alwaysEncrypted = "alwaysEncrypted"
	defaultAES256   = "<ApplyServerSideEncryptionByDefault><SSEAlgorithm>AES256</SSEAlgorithm>" +
		"</ApplyServerSideEncryptionByDefault>"

	sseHeader         = "X-Amz-Server-Side-Encryption"
	customerHeaders   = sseHeader + "-Customer-"
	sourceKeyHeaders  = "X-Amz-Copy-Source-Server-Side-Encryption-Customer-"
	blockedCustomerID = "SSE-C"
	sseArgument       = "x-amz-server-side-encryption"
)

var errNoDSSE = cloud.Faultf("NotImplemented", "This cloud does not support dual-layer encryption. Use aws:kms.")

var errWrongKey = cloud.Faultf("AccessDenied", "The key that you provided is not the one that encrypts this object.")

func checkEncryptionMethod(name string) error {
	switch name {
	case aes256, awsKMS:
		return nil
	case "aws:kms:dsse":
		return errNoDSSE
	}
	return invalidArg(sseArgument, name, "The encryption method specified is not supported: %s", cloud.Clip(name))
}

// customerKey returns the key in the request's headers with this prefix, or nil.
func (c *call) customerKey(prefix string) ([]byte, error) {
	name, text, sum := c.Header.Get(prefix+"Algorithm"), c.Header.Get(prefix+"Key"), c.Header.Get(prefix+"Key-Md5")
	if name+text+sum == "" {
		return nil, nil
	}
	key, err := base64.StdEncoding.DecodeString(text)
	hash := md5.Sum(key)
	switch {
	case c.TLS == nil && c.internal == nil && !c.from().IsLoopback():
		return nil, invalidArg(sseArgument, "", "Requests specifying Server Side Encryption with Customer provided "+
			"keys must be made over a secure connection.")
	case name == "" || text == "" || sum == "":
		return nil, invalidArg(sseArgument, "", "Requests specifying Server Side Encryption with Customer provided "+
			"keys must provide an encryption algorithm, a secret key and the MD5 of the secret key.")
	case name != aes256:
		return nil, with(cloud.Faultf("InvalidEncryptionAlgorithmError",
			"The Encryption request you specified is not valid. Supported value: AES256."),
			"ArgumentName", sseArgument, "ArgumentValue", name)
	case err != nil || len(key) != object.KeySize:
		return nil, invalidArg(sseArgument, "", "The secret key was invalid for the specified algorithm.")
	case sum != base64.StdEncoding.EncodeToString(hash[:]):
		return nil, invalidArg(sseArgument, "",
			"The calculated MD5 hash of the key did not match the hash that was provided.")
	}
	return key, nil
}

// chooseEncryption gives a new object the encryption that the request or its bucket asks for.
func (c *call) chooseEncryption(m *meta) error {
	method, config := c.Header.Get(sseHeader), encryptionOf(c.bucket)
	if method != "" {
		if c.Header.Get(customerHeaders+"Algorithm") != "" {
			return invalidArg(sseArgument, method,
				"Server Side Encryption with Customer provided key is incompatible with the encryption method specified")
		}
		if err := checkEncryptionMethod(method); err != nil {
			return err
		}
	}
	customer, err := c.customerKey(customerHeaders)
	if err != nil {
		return err
	}
	switch key, withKMS := c.chooseKMSKey(c.bucket, config); {
	case method != awsKMS && c.Header.Get(kmsKeyHeader)+c.Header.Get(kmsContextHeader) != "":
		return cloud.Faultf("InvalidArgument",
			"Server Side Encryption with AWS KMS managed key requires HTTP header x-amz-server-side-encryption : aws:kms")
	case customer != nil && config.blocksCustomerKeys():
		return cloud.Faultf("AccessDenied", "This bucket has blocked uploads that are encrypted with a customer's key.")
	case customer == nil && method == "" && !config.hasDefault() && c.bucket.Settings[alwaysEncrypted] == "":
		return nil
	case withKMS:
		return c.encryptWithKMS(m, key, config)
	}
	return c.encrypt(m, customer)
}

// chooseKMSKey returns the KMS key that the request or the bucket's default names for a new object, if any.
func (c *call) chooseKMSKey(b *object.Bucket, config encryptionConfig) (_ kmsKey, ok bool) {
	switch method := c.Header.Get(sseHeader); {
	case method == awsKMS:
		return kmsKey{c.who.AccountID, cmp.Or(c.Header.Get(kmsKeyHeader), managedKey)}, true
	case method != "" || c.Header.Get(customerHeaders+"Algorithm") != "":
		return kmsKey{}, false
	}
	return config.defaultKey(b)
}

// encrypt gives a new object a data key.
func (c *call) encrypt(m *meta, customer []byte) (err error) {
	m.Encryption = &object.Encryption{Customer: customer != nil}
	m.key, m.Encryption.Key, err = c.s.Store.NewKey(customer)
	return err
}

// unwrapKey sets m.key, with the customer's key in the headers with this prefix if the object needs one.
func (c *call) unwrapKey(m *meta, prefix string) error {
	customer, err := c.customerKey(prefix)
	switch {
	case err != nil:
		return err
	case customer != nil && !m.hasCustomerKey():
		return cloud.Faultf("InvalidRequest", "The encryption parameters are not applicable to this object.")
	case customer == nil && m.hasCustomerKey():
		return cloud.Faultf("InvalidRequest", "The object was stored using a form of Server Side Encryption. "+
			"The correct parameters must be provided to retrieve the object.")
	case m.Encryption == nil:
		return nil
	case m.hasKMSKey():
		return c.unwrapWithKMS(m)
	}
	if m.key, err = c.s.Store.UnwrapKey(m.Encryption.Key, customer); errors.Is(err, object.ErrWrongKey) {
		return errWrongKey
	}
	return err
}

func (m *meta) hasCustomerKey() bool { return m.Encryption != nil && m.Encryption.Customer }

func (m *meta) hasKMSKey() bool { return m.Encryption != nil && m.Encryption.KMS != nil }

// hasTenantKey reports whether the data key is protected by a key that the tenant controls.
func (m *meta) hasTenantKey() bool { return m.hasCustomerKey() || m.hasKMSKey() }

// etag returns the ETag of content with this MD5. Under a tenant's key it does not reveal the MD5.
func (m *meta) etag(sum string) string {
	if m.hasTenantKey() {
		return hex.EncodeToString(m.key.Derive("etag "+sum, md5.Size))
	}
	return sum
}

// maskSum converts between a checksum and its stored form. Under a tenant's key, the checksum
// of an object that was uploaded in one piece is encrypted, because it would reveal a short one.
func (m *meta) maskSum(s checksum) checksum {
	if !m.hasTenantKey() || len(m.Parts) > 0 {
		return s
	}
	raw, _ := base64.StdEncoding.DecodeString(s.Value) // the server encoded it
	for i, b := range m.key.Derive("checksum", len(raw)) {
		raw[i] ^= b
	}
	s.Value = base64.StdEncoding.EncodeToString(raw)
	return s
}

func (c *call) describeEncryption(m *meta) {
	h := c.w.Header()
	switch {
	case m.hasCustomerKey():
		h.Set(customerHeaders+"Algorithm", aes256)
		if sum := c.Header.Get(customerHeaders + "Key-Md5"); sum != "" {
			h.Set(customerHeaders+"Key-Md5", sum)
		}
	case m.hasKMSKey():
		c.describeKMS(m.Encryption.KMS)
	case m.Encryption != nil:
		h.Set(sseHeader, aes256)
	}
}

type encryptionConfig struct{ Rule []encryptionRule }

type encryptionRule struct {
	Default *struct{ SSEAlgorithm, KMSMasterKeyID string } `xml:"ApplyServerSideEncryptionByDefault"`
	Blocked []string                                       `xml:"BlockedEncryptionTypes>EncryptionType"`

	BucketKeyEnabled string // not a bool: release 0.8 stored it unchecked
}

func encryptionOf(b *object.Bucket) encryptionConfig {
	return object.Parsed(b, encryptionSetting, parseSetting[encryptionConfig])
}

func (e encryptionConfig) hasDefault() bool { return len(e.Rule) > 0 && e.Rule[0].Default != nil }

func (e encryptionConfig) blocksCustomerKeys() bool {
	return len(e.Rule) > 0 && slices.Contains(e.Rule[0].Blocked, blockedCustomerID)
}

// parseSetting reads a stored setting, which was checked when it arrived. An empty one is the zero T.
func parseSetting[T any](text string) (v T) {
	if text != "" {
		_ = parse([]byte(text), &v)
	}
	return v
}

func (c *call) putEncryption() error {
	var in encryptionConfig
	if err := c.readXML(&in); err != nil {
		return err
	}
	if len(in.Rule) != 1 || !in.hasDefault() && len(in.Rule[0].Blocked) == 0 {
		return malformedXML("it needs one Rule, with a default or with blocked encryption types")
	}
	if d := in.Rule[0].Default; d != nil {
		switch err := checkEncryptionMethod(d.SSEAlgorithm); {
		case errors.Is(err, errNoDSSE):
			return err
		case err != nil:
			return malformedXML("SSEAlgorithm must be AES256 or aws:kms")
		case len(d.KMSMasterKeyID) > maxKeyName:
			return cloud.Faultf("InvalidArgument", "KMSMasterKeyID can have at most %d characters.", maxKeyName)
		case d.KMSMasterKeyID != "" && d.SSEAlgorithm != awsKMS:
			return invalidArg("ApplyServerSideEncryptionByDefault", "",
				"a KMSMasterKeyID is not applicable if the default sse algorithm is not aws:kms or aws:kms:dsse")
		}
	}
	if v := in.Rule[0].BucketKeyEnabled; v != "" && v != "true" && v != "false" {
		return malformedXML("BucketKeyEnabled must be true or false")
	}
	for _, kind := range in.Rule[0].Blocked {
		if kind != blockedCustomerID && kind != "NONE" {
			return malformedXML("EncryptionType must be SSE-C or NONE")
		}
	}
	return c.set(encryptionSetting, string(c.text))
}

func (c *call) getEncryption() error {
	if set := c.bucket.Settings; set[alwaysEncrypted] != "" && !encryptionOf(c.bucket).hasDefault() {
		text := cmp.Or(set[encryptionSetting],
			xmlText("ServerSideEncryptionConfiguration", "<Rule><BucketKeyEnabled>false</BucketKeyEnabled></Rule>"))
		return c.write(http.StatusOK, []byte(strings.Replace(text, "<Rule>", "<Rule>"+defaultAES256, 1)))
	}
	return c.answerSetting(encryptionSetting, cloud.Faultf("ServerSideEncryptionConfigurationNotFoundError",
		"The server side encryption configuration was not found"))
}

func (c *call) deleteEncryption() error { return c.set(encryptionSetting, "") }

// answerSetting answers with a stored XML setting of the bucket, or returns absent.
func (c *call) answerSetting(name string, absent error) error {
	if text := c.bucket.Settings[name]; text != "" {
		return c.write(http.StatusOK, []byte(text))
	}
	return absent
}
