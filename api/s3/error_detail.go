package s3

import (
	"cmp"
	"encoding/xml"
	"errors"
	"fmt"
	"slices"

	"eucad/api/sigv4"
	"eucad/store/cloud"
	"eucad/store/object"
)

// A detailedError has further elements for S3's error document.
type detailedError struct {
	error
	pairs []any // of name and value
}

func (e *detailedError) Unwrap() error { return e.error }

func with(err error, pairs ...any) error { return &detailedError{err, pairs} }

func invalidArg(name, value, format string, args ...any) error {
	return with(cloud.Faultf("InvalidArgument", format, args...), "ArgumentName", name, "ArgumentValue", value)
}

// The codes whose details come from the request.
const (
	invalidPart      = "InvalidPart"
	invalidPartOrder = "InvalidPartOrder"
	invalidDigest    = "InvalidDigest"
	invalidClass     = "InvalidStorageClass"
	noSuchVersion    = "NoSuchVersion"
	methodNotAllowed = "MethodNotAllowed"
)

type detail struct {
	XMLName xml.Name
	Value   string `xml:",chardata"`
}

// detailsOf returns the details that an error carries, and those that follow from its code and the request.
func (c *call) detailsOf(err error) (all []detail) {
	var pairs []any
	switch cloud.FaultCode(err) {
	case object.NoUpload, invalidPart, invalidPartOrder:
		pairs = []any{"UploadId", c.params.Get("uploadId")}
	case noSuchVersion:
		pairs = []any{"VersionId", cmp.Or(c.copyOf.version, c.params.Get("versionId"))}
	case methodNotAllowed:
		pairs = []any{"Method", c.Method}
	case invalidDigest:
		pairs = []any{"Content-MD5", c.Header.Get("Content-Md5")}
	case invalidClass:
		pairs = []any{"StorageClassRequested", c.Header.Get(classHeader)}
	}
	if e, ok := errors.AsType[*detailedError](err); ok {
		pairs = append(pairs, e.pairs...)
	} else if e, ok := errors.AsType[*sigv4.Error](err); ok {
		pairs = e.Fields
	}
	for p := range slices.Chunk(pairs, 2) {
		if value := fmt.Sprint(p[1]); value != "" {
			all = append(all, detail{xml.Name{Local: p[0].(string)}, cloud.Clip(value)})
		}
	}
	return all
}
