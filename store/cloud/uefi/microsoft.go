package uefi

import (
	"crypto/sha256"
	_ "embed"
	"encoding/pem"
	"fmt"
	"slices"
)

// scripts/gencerts writes this file. Each certificate's headers have its name and the SHA-256 of its predecessor.
//
//go:embed microsoft.pem
var microsoftCAs []byte

// RenewCAs adds Microsoft's CAs of 2023 to KEK and db, and returns the names of those that were missing. Their
// predecessors of 2011 expired in 2026, and sign no newer boot loaders. A CA is added only beside its predecessor, so
// keys that exclude Microsoft, or its CA for third parties, stay as strict.
func RenewCAs(vars []Variable) (added []string) {
	for n, v := range vars {
		if v.id() != (variableID{"KEK", Global}) && v.id() != (variableID{"db", ImageSecurity}) {
			continue
		}
		have := v.Certificates()
		find := func(sum string) int {
			return slices.IndexFunc(have, func(c Certificate) bool { return Fingerprint(c.DER) == sum })
		}
		for ca, rest := pem.Decode(microsoftCAs); ca != nil; ca, rest = pem.Decode(rest) {
			if old := find(ca.Headers["Succeeds"]); old >= 0 && find(Fingerprint(ca.Bytes)) < 0 {
				vars[n].add(Certificate{Owner: have[old].Owner, DER: ca.Bytes})
				added = append(added, ca.Headers["Name"])
			}
		}
	}
	return added
}

// Fingerprint returns the SHA-256 of a certificate, in hexadecimal.
func Fingerprint(der []byte) string { return fmt.Sprintf("%x", sha256.Sum256(der)) }
