package pxe

import (
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"strings"

	"golang.org/x/crypto/ssh"

	"eucad/store/base/textfile"
)

// ReadKeys returns the public keys in some files as the text of authorized_keys. It converts RFC 4716
// (PuTTY) and PEM keys. Nothing else is copied, because the result travels over plain HTTP.
func ReadKeys(paths []string) (string, error) {
	var keys strings.Builder
	var skipped []error
	for _, path := range paths {
		f, err := textfile.Read(path)
		if err != nil {
			return "", err
		}
		lines := f.Lines()
		for _, line := range lines {
			if strings.Contains(line.Text, "PRIVATE KEY") || strings.HasPrefix(line.Text, "PuTTY-User-Key-File") {
				return "", line.Errorf("this is a private key; pass the public key (ssh-keygen -y or puttygen -L prints it)")
			}
		}
		for len(lines) > 0 {
			key, used, err := nextKey(lines)
			if err != nil {
				skipped = append(skipped, lines[0].Errorf("%w", err))
			}
			keys.WriteString(key)
			lines = lines[used:]
		}
	}
	switch {
	case keys.Len() == 0 && len(skipped) > 0:
		return "", skipped[0]
	case keys.Len() == 0:
		return "", errors.New("no SSH public key for root on the machines; pass a file that has one")
	}
	for _, err := range skipped { // sshd skips such lines too, so the file worked with released versions
		slog.Warn("skipping part of --ssh-keys", "err", err)
	}
	return keys.String(), nil
}

// nextKey returns the key that starts on the first line as a line of authorized_keys, and how many lines it spans.
func nextKey(lines []textfile.Line) (text string, used int, err error) {
	var key ssh.PublicKey
	text, used = lines[0].Text+"\n", 1 // keeps the options and the comment
	if label, ok := strings.CutPrefix(strings.Trim(lines[0].Text, "- "), "BEGIN "); ok {
		if key, used, err = parseBlock(label, lines); err != nil {
			return "", used, fmt.Errorf("cannot read this %.40s: %w", label, err)
		}
		text = string(ssh.MarshalAuthorizedKey(key))
	} else if key, _, _, _, err = ssh.ParseAuthorizedKey([]byte(text)); err != nil {
		return "", used, errors.New("not an SSH public key in OpenSSH, RFC 4716 or PEM format")
	}
	if _, ok := key.(*ssh.Certificate); ok || key.Type() == "ssh-dss" {
		return "", used, fmt.Errorf("sshd does not accept %s in authorized_keys", key.Type())
	}
	return text, used, nil
}

// parseBlock reads a key between BEGIN and END lines.
func parseBlock(label string, lines []textfile.Line) (_ ssh.PublicKey, used int, _ error) {
	var body strings.Builder
	continued := false
	for used = 1; used < len(lines) && !strings.HasPrefix(strings.Trim(lines[used].Text, "- "), "END "); used++ {
		text := lines[used].Text
		header := continued || strings.Contains(text, ":")
		if continued = header && strings.HasSuffix(text, `\`); !header {
			body.WriteString(text)
		}
	}
	if used == len(lines) {
		return nil, 1, errors.New("the END line is missing")
	}
	der, err := base64.StdEncoding.DecodeString(body.String())
	var public any
	switch {
	case err != nil:
	case label == "SSH2 PUBLIC KEY":
		key, err := ssh.ParsePublicKey(der)
		return key, used + 1, err
	case label == "PUBLIC KEY":
		public, err = x509.ParsePKIXPublicKey(der)
	case label == "RSA PUBLIC KEY":
		public, err = x509.ParsePKCS1PublicKey(der)
	default:
		err = errors.New("it is not a public key")
	}
	if err != nil {
		return nil, used + 1, err
	}
	key, err := ssh.NewPublicKey(public)
	return key, used + 1, err
}
