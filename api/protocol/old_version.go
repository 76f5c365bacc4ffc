package protocol

import "bytes"

// newerElements came to EC2's answers with the current version of its API, and AWS omits them for earlier ones. boto 2
// depends on that: it takes the items of a list that it does not know for those of the enclosing list.
var newerElements = []string{"attachedEbsStatus", "attachmentStatuses", "cidrBlockAssociationSet", "ipv4PrefixSet",
	"ipv6AddressesSet", "ipv6CidrBlockAssociationSet", "ipv6PrefixSet", "ipv6Ranges"}

// forVersion returns a piece of an answer without the elements that the request's version of the API lacks.
func (x *Exchange) forVersion(b []byte) []byte {
	if !x.Model.isEC2() || x.version() >= x.Model.Version {
		return b
	}
	for _, name := range newerElements {
		start, end, kept := []byte("<"+name+">"), []byte("</"+name+">"), b[:0]
		for {
			before, inside, _ := bytes.Cut(b, start)
			_, after, found := bytes.Cut(inside, end)
			if !found {
				break
			}
			kept, b = append(kept, before...), after
		}
		b = append(kept, b...)
	}
	return b
}
