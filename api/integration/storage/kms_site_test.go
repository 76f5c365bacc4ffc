package storage

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"eucad/api/service/servicetest"
	"eucad/roles/sim"
	"eucad/store/base/clock"
	"eucad/store/module/deletion"
	"eucad/store/storetest"
)

const (
	kmsDenied   = "AccessDeniedException"
	kmsInvalid  = "ValidationException"
	unsupported = "UnsupportedOperationException"
	hello       = "aGVsbG8=" // in base64
)

// with holds the members of a request.
type with map[string]any

// kmsCall sends an action with the members of all parts.
func kmsCall(c *servicetest.Client, action string, parts ...with) *servicetest.Response {
	members := with{}
	for _, part := range parts {
		maps.Copy(members, part)
	}
	body, err := json.Marshal(members)
	c.Site.Must(err)
	return c.JSON("kms:"+action, string(body))
}

// kmsSite is a cloud whose calendar a test can advance.
type kmsSite struct {
	*servicetest.Site
	t    *testing.T
	days atomic.Int64
}

func newKMSSite(t *testing.T) *kmsSite {
	t.Parallel()
	s := &kmsSite{t: t}
	s.Site = servicetest.New(t, func(o *sim.Options) {
		o.Clock = clock.WithWall(nil, func() time.Time { return time.Now().AddDate(0, 0, int(s.days.Load())) })
	})
	t.Cleanup(func() {
		if problems := s.check(); len(problems) > 0 && !t.Failed() {
			t.Errorf("eucad check: %v", problems)
		}
	})
	return s
}

// pass advances the calendar and runs the loop of KMS once.
func (s *kmsSite) pass(days int64) {
	s.days.Add(days)
	_, err := deletion.Watch(s.t.Context(), s.FrontEnd().DB()).Resume(s.t.Context(), false) // this is no wrong clock
	s.Must(err)
	s.StepController("KMS keys")
}

// newKey creates a key in the first account, and returns the member that names it by its ARN.
func (s *kmsSite) newKey(parts ...with) with {
	s.t.Helper()
	return with{"KeyId": kmsCall(s.Root, "CreateKey", parts...).OK().Field("Arn")}
}

// encrypt returns the member that holds a ciphertext of hello.
func encrypt(c *servicetest.Client, parts ...with) with {
	r := kmsCall(c, "Encrypt", append(parts, with{"Plaintext": hello})...)
	return with{"CiphertextBlob": r.OK().Field("CiphertextBlob")}
}

// kmsAllow returns a policy that allows actions on all resources, under optional conditions.
func kmsAllow(actions string, conditions ...string) string {
	statement := `"Effect": "Allow", "Resource": "*", "Action": "` + actions + `"`
	for _, c := range conditions {
		statement += `, "Condition": {` + c + `}`
	}
	return servicetest.Policy(statement)
}

// allowTo returns a statement of a key policy.
func allowTo(principal, actions string) string {
	return `"Effect": "Allow", "Resource": "*", "Principal": {"AWS": "` + principal + `"}, "Action": "` + actions + `"`
}

func (s *kmsSite) userARN(name string) string {
	return "arn:aws:iam::" + s.Root.Account + ":user/" + name
}

func (s *kmsSite) check() []string {
	problems, err := storetest.Check(s.t, s.StoreFile())
	s.Must(err)
	var texts []string
	for _, p := range problems {
		texts = append(texts, fmt.Sprint(p))
	}
	return texts
}

// list follows all pages of a listing, one item at a time, and returns one member of each item.
func (s *kmsSite) list(action, member string, request with) (values []string) {
	for marker := (with{}); ; {
		r := kmsCall(s.Root, action, request, marker, with{"Limit": 1}).OK()
		values = append(values, r.Field(member))
		if marker["Marker"] = r.Field("NextMarker"); marker["Marker"] == "" {
			r.OK(`"Truncated":false`)
			return values
		}
		r.OK(`"Truncated":true`)
	}
}

// inputs returns the members of each input in AWS's model.
var inputs = sync.OnceValues(func() (map[string][]struct{ In string }, error) {
	var model struct {
		Structs map[string][]struct{ In string }
	}
	text, err := os.ReadFile("../../../scripts/genwire/model/kms.json")
	err = cmp.Or(err, json.Unmarshal(text, &model))
	return model.Structs, err
})

// sample returns a valid request for any action. It takes from parts only the members that the action has.
func (s *kmsSite) sample(action string, parts ...with) with {
	all := with{"Plaintext": hello, "CiphertextBlob": hello, "Description": "",
		"Tags": []with{}, "TagKeys": []string{}, "Operations": []string{"Decrypt"}, "NumberOfBytes": 1,
		"GranteePrincipal": s.Other.Account, "RetiringPrincipal": s.Root.Account, "TargetKeyId": "missing",
		"DestinationKeyId": "missing", "Policy": servicetest.Policy(allowTo("*", "*")),
		"Message": hello, "Signature": hello, "Mac": hello, "PublicKey": hello, "SigningAlgorithm": "ECDSA_SHA_256",
		"MacAlgorithm": "HMAC_SHA_256", "KeyAgreementAlgorithm": "ECDH", "KeyPairSpec": "ECC_NIST_P256"}
	for _, part := range parts {
		maps.Copy(all, part)
	}
	structs, err := inputs()
	s.Must(err)
	request := with{}
	for _, member := range structs[action+"Input"] {
		request[member.In] = all[member.In]
	}
	return request
}
