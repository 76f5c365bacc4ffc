package uefi

import "slices"

// KEK, db and dbx are sequences of EFI_SIGNATURE_LIST (UEFI Specification, "Signature Database"). A list has a type,
// its sizes, and entries that each begin with the GUID of their owner.
const listHeaderSize, ownerSize = 28, 16

var x509List = GUID{0xa1, 0x59, 0xc0, 0xa5, 0xe4, 0x94, 0xa7, 0x4a, 0x87, 0xb5, 0xab, 0x15, 0x5c, 0x2b, 0xf0, 0x72}

// A Certificate is an X.509 entry of a signature database.
type Certificate struct {
	Owner GUID
	DER   []byte
}

// Certificates returns those of a signature database, or none if the variable is not a valid one.
func (v Variable) Certificates() (all []Certificate) {
	for c := (cursor{rest: v.Data}); len(c.rest) > 0; {
		kind, size, headerSize, entrySize := c.array(), c.number(4), c.number(4), c.number(4)
		list := cursor{rest: c.take(size - listHeaderSize)}
		for list.take(headerSize); kind == x509List && len(list.rest) > 0; {
			all = append(all, Certificate{Owner: list.array(), DER: list.take(entrySize - ownerSize)})
		}
		if c.err != nil || list.err != nil {
			return nil
		}
	}
	return all
}

// add leaves the variable's Time alone, so that signed updates still apply.
func (v *Variable) add(c Certificate) {
	size := ownerSize + len(c.DER)
	v.Data = slices.Concat(v.Data, x509List[:], appendSizes(nil, listHeaderSize+size, 0, size), c.Owner[:], c.DER)
}
