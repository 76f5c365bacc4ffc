package instance

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"strings"
	"unicode"
	"unicode/utf8"

	"eucad/api/console/page"
	"eucad/api/console/ui"
)

const (
	passwordName = "SerialPassword"

	minPassword = 8   // characters
	maxPassword = 128 // bytes; the time to hash grows with the square of the length

	// passwordRounds is 20 times crypt's default, because every process in the guest can read its user data.
	passwordRounds = 100_000
)

func passwordField(r *page.Request) ui.Field {
	f := ui.Field{Name: passwordName, Label: "Serial console password", Type: ui.Password, Autocomplete: "new-password",
		Help: "Lets you log in as root in the browser, on images with cloud-init. Its hash is added to the user data."}
	if r.PostForm.Get(passwordName) != "" && r.Header.Get("Hx-Request") == "" { // a refused form loses its passwords
		f.Error = "Enter the password again."
	}
	return f
}

// withPassword returns user data that also sets root's password at the first boot. The salt is derived from nonce, so
// that a form that is sent twice makes the same request, as its client token requires.
//
// It adds a script, not a cloud-config: that would replace keys of the user's own, and its syntax depends on
// cloud-init's version. It chooses root because the default user's name depends on the image.
func withPassword(userData, password, nonce string) (string, error) {
	if utf8.RuneCountInString(password) < minPassword || len(password) > maxPassword ||
		strings.ContainsFunc(password, unicode.IsControl) {
		return "", page.Invalid(passwordName, "The password must have %d to %d printable characters.",
			minPassword, maxPassword)
	}
	sum := sha256.Sum256([]byte(nonce))
	hash := sha512Crypt([]byte(password), cryptEncoding.EncodeToString(sum[:12]), passwordRounds)
	script := "#!/bin/sh\necho 'root:" + hash + "' | chpasswd -e\n"
	if strings.TrimSpace(userData) == "" {
		return script, nil
	}
	// cloud-init runs scripts in the order of their file names, and calls the user's part-002.
	first := "Content-Type: text/x-shellscript\nContent-Disposition: attachment; filename=00-password\n\n" + script
	boundary := hex.EncodeToString(sum[12:])
	return "Content-Type: multipart/mixed; boundary=" + boundary + "\nMIME-Version: 1.0\n\n" +
		"--" + boundary + "\n" + first + "\n--" + boundary + "\n" + mimePart(userData) + "\n--" + boundary + "--\n", nil
}

// mimePart returns user data as a part of a MIME message.
func mimePart(userData string) string {
	if lower := strings.ToLower(userData); strings.HasPrefix(lower, "content-type:") ||
		strings.HasPrefix(lower, "mime-version:") {
		return userData
	}
	// cloud-init finds the type of text/plain from its first line. It damages text other than ASCII unless it is encoded.
	return "Content-Type: text/plain; charset=utf-8\nContent-Transfer-Encoding: base64\n\n" +
		base64.StdEncoding.EncodeToString([]byte(userData))
}
