package cloudtrail

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"strings"
	"time"

	"eucad/api/cloudtrail/wire"
	"eucad/store/cloud"
	"eucad/store/cloud/audit"
)

// queryHash identifies the parameters that must stay the same from page to page.
func queryHash(in *wire.LookupEventsInput) []byte {
	hash := sha256.New()
	_ = json.NewEncoder(hash).Encode([]any{append([]wire.LookupAttribute{}, in.LookupAttributes...), in.EventCategory,
		unix(in.StartTime), unix(in.EndTime)}) // texts and numbers cannot fail
	return hash.Sum(nil)[:8]
}

func unix(t *time.Time) *int64 {
	if t == nil {
		return nil
	}
	return new(t.Unix())
}

// pageKey returns the content of a NextToken. The pipeline signs it for the account.
func pageKey(c audit.Cursor, in *wire.LookupEventsInput) string {
	return string(binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(queryHash(in), c.Time), c.ID))
}

// parsePageKey is the inverse of pageKey. The first page has the key "".
func parsePageKey(key string, in *wire.LookupEventsInput) (audit.Cursor, error) {
	if key == "" {
		return audit.Cursor{}, nil
	}
	rest, same := strings.CutPrefix(key, string(queryHash(in)))
	if !same || len(rest) != 8 {
		return audit.Cursor{}, cloud.Faultf("InvalidNextTokenException",
			"The NextToken belongs to a call with other parameters. Repeat those of the first call.")
	}
	b := []byte(rest)
	return audit.Cursor{Time: binary.BigEndian.Uint32(b), ID: binary.BigEndian.Uint32(b[4:])}, nil
}
