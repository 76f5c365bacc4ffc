package messaging

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"math"
	"strconv"
	"strings"
	"unicode/utf8"

	"eucad/api/protocol"
	"eucad/store/cloud"
)

// MaxBatch is the number of messages in one request or response.
const MaxBatch = 10

// IsName reports whether s consists of at most limit letters, digits, hyphens and underscores.
func IsName(s string, limit int) bool { return len(s) <= limit && protocol.Matches(`[\w-]+`, s) }

// IsToken reports whether s can be a group, deduplication or attempt ID.
func IsToken(s string) bool { return len(s) <= 128 && protocol.Matches(`[!-~]+`, s) }

// IsText reports whether s has only characters that XML allows.
func IsText(s string) bool {
	for _, r := range s {
		if r < ' ' && r != '\t' && r != '\n' && r != '\r' || r == 0xFFFE || r == 0xFFFF {
			return false
		}
	}
	return utf8.ValidString(s)
}

// MaxTraceHeader limits a message's AWSTraceHeader, in bytes.
const MaxTraceHeader = 1024

// TraceHeader returns a header if a message can carry it, or "". Libraries add it unasked, so it fails no request.
func TraceHeader(h string) string {
	if len(h) > MaxTraceHeader || !IsText(h) {
		return ""
	}
	return h
}

// ContentID returns the deduplication ID of a body.
func ContentID(body string) string {
	sum := sha256.Sum256([]byte(body))
	return hex.EncodeToString(sum[:])
}

// SequenceNumber has a fixed width, so that it also sorts as text.
func SequenceNumber(n int64) string { return fmt.Sprintf("1%019d", n) }

// CheckBatch validates the IDs of a batch's entries.
func CheckBatch(ids []string) error {
	if len(ids) == 0 {
		return cloud.Faultf("EmptyBatchRequest", "The batch request doesn't contain any entries.")
	}
	if len(ids) > MaxBatch {
		return cloud.Faultf("TooManyEntriesInBatchRequest",
			"Maximum number of entries per request are %d. You have sent %d.", MaxBatch, len(ids))
	}
	seen := map[string]bool{}
	for _, id := range ids {
		if !IsName(id, 80) {
			return cloud.Faultf("InvalidBatchEntryId", "A batch entry id can only contain alphanumeric characters, "+
				"hyphens and underscores. It can be at most 80 letters long.")
		}
		if seen[id] {
			return cloud.Faultf("BatchEntryIdsNotDistinct", "Id %s repeated.", id)
		}
		seen[id] = true
	}
	return nil
}

// An Attribute is a typed value that accompanies a message.
type Attribute struct {
	Type   string // String, Number or Binary, and optionally a dot and a label
	Text   string `json:",omitempty"`
	Binary []byte `json:",omitempty"`
}

// Attributes are those of a message, by name.
type Attributes map[string]Attribute

// Size returns how much the attributes count towards the size of their message.
func (all Attributes) Size() (n int) {
	for name, a := range all {
		n += len(name) + len(a.Type) + len(a.Text) + len(a.Binary)
	}
	return n
}

// Problem describes an invalid attribute, or returns "".
func (all Attributes) Problem() string {
	for name, a := range all {
		if problem := a.problem(name); problem != "" {
			return fmt.Sprintf("The message attribute '%s' %s.", cloud.Clip(name), problem)
		}
	}
	return ""
}

// BaseType returns the type without its label.
func (a Attribute) BaseType() string {
	base, _, _ := strings.Cut(a.Type, ".")
	return base
}

func (a Attribute) problem(name string) string {
	base, lower := a.BaseType(), strings.ToLower(name)
	switch {
	case len(name) > 256 || !protocol.Matches(`[\w.-]+`, name) || strings.Contains("."+name+".", ".."):
		return "must be named with at most 256 letters, digits, hyphens, underscores, and single dots between them"
	case strings.HasPrefix(lower, "aws.") || strings.HasPrefix(lower, "amazon."):
		return "has a reserved prefix"
	case base != "String" && base != "Number" && base != "Binary" || len(a.Type) > 256 || !IsText(a.Type):
		return "has an invalid message attribute type, the set of supported type prefixes is Binary, Number, and String"
	case a.Text == "" && len(a.Binary) == 0:
		return "must contain a non-empty value of type '" + base + "'"
	case base == "Binary" && a.Text != "":
		return "with type 'Binary' must use field 'Binary'"
	case base != "Binary" && len(a.Binary) > 0:
		return "with type '" + base + "' must use field 'String'"
	case !IsText(a.Text):
		return "contains invalid binary characters"
	case base == "Number" && !isNumber(a.Text):
		return "is not a number"
	}
	return ""
}

func isNumber(s string) bool {
	n, err := strconv.ParseFloat(s, 64)
	return err == nil && math.Abs(n) <= 1e126 && protocol.Matches(`[0-9eE.+-]+`, s)
}
