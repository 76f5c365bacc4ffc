package token

import (
	"encoding/base64"
	"encoding/json"

	"eucad/store"
)

// maxMessage is AWS's limit on the size of an encoded authorization message.
const maxMessage = 10240

// EncodeMessage seals the explanation of a denial for an account. It returns "" if that is too large.
func EncodeMessage(db *store.DB, account string, explanation any) string {
	sealed, err := seal(db, messageLabel(account), explanation, 0)
	if err != nil || base64.RawURLEncoding.EncodedLen(1+len(sealed)) > maxMessage {
		return ""
	}
	// The leading zero keeps the text from starting with "-", which a command line would take for an option.
	return base64.RawURLEncoding.EncodeToString(append([]byte{0}, sealed...))
}

// DecodeMessage returns the JSON of an explanation, and whether EncodeMessage has sealed it for this account.
func DecodeMessage(db *store.DB, account, message string) (string, bool) {
	b, err := base64.RawURLEncoding.Strict().DecodeString(message)
	var explanation json.RawMessage
	ok := err == nil && len(b) > 0 && b[0] == 0 && unseal(db, messageLabel(account), b[1:], &explanation)
	return string(explanation), ok
}

func messageLabel(account string) string { return "authorization message " + account }
