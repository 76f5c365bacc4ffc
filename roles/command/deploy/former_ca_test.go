package deploy

import (
	"encoding/base64"
	"testing"

	"eucad/api/admin"
)

func TestHostWithFormerCAIsOurs(t *testing.T) {
	c := admin.Cloud{Terms: admin.Terms{CA: []byte("new"), FormerCAs: [][]byte{[]byte("old")}}}
	for ca, ours := range map[string]bool{"new": true, "old": true, "other": false} {
		if err := (facts{"ca": base64.StdEncoding.EncodeToString([]byte(ca))}).checkOwner(c); (err == nil) != ours {
			t.Errorf("%s: %v", ca, err)
		}
	}
}
