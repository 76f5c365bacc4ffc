package s3

import (
	"cmp"
	"encoding/xml"
	"net/http"
	"strings"

	"eucad/store/cloud"
)

// getAttributes answers what a client asks for of an object.
func (c *call) getAttributes() error {
	v, m, err := c.find()
	if err != nil {
		return err
	}
	if err := cmp.Or(c.unwrapKey(m, customerHeaders), conditions(c.Header, "", &v)); err != nil {
		return err
	}
	c.nameVersion(v.ID)
	c.w.Header().Set("Last-Modified", httpTime(v.Modified))
	out := struct {
		XMLName      xml.Name `xml:"http://s3.amazonaws.com/doc/2006-03-01/ GetObjectAttributesResponse"`
		ETag         string   `xml:",omitempty"`
		Checksum     *sumXML
		ObjectParts  *objectParts
		StorageClass string `xml:",omitempty"`
		ObjectSize   *int64
	}{}
	for name := range strings.SplitSeq(strings.Join(c.Header.Values("X-Amz-Object-Attributes"), ","), ",") {
		switch strings.TrimSpace(name) {
		case "ETag":
			out.ETag = v.ETag
		case "Checksum":
			if m.Sum.Value != "" {
				sum := m.maskSum(m.Sum)
				sum.Value, _, _ = strings.Cut(sum.Value, "-") // only here does S3 omit the number of parts
				out.Checksum = newSumXML(sum)
			}
		case "ObjectParts":
			if out.ObjectParts, err = c.objectParts(m); err != nil {
				return err
			}
		case "StorageClass":
			out.StorageClass = m.class()
		case "ObjectSize":
			out.ObjectSize = &v.Size
		default:
			return cloud.Faultf("InvalidArgument", "Invalid attribute name specified: %s", cloud.Clip(name))
		}
	}
	return c.answer(http.StatusOK, out)
}

type objectParts struct {
	PartsCount, PartNumberMarker, NextPartNumberMarker, MaxParts int

	IsTruncated bool
	Part        []objectPart
}

type objectPart struct {
	PartNumber int
	Size       int64
	*sumXML
}

// objectParts returns the requested page of an object's parts, or nil if it was uploaded in one piece.
func (c *call) objectParts(m *meta) (*objectParts, error) {
	limit, err1 := naturalNumber("x-amz-max-parts", c.Header.Get("X-Amz-Max-Parts"), maxKeys)
	after, err2 := naturalNumber("x-amz-part-number-marker", c.Header.Get("X-Amz-Part-Number-Marker"), 0)
	if err := cmp.Or(err1, err2); err != nil || len(m.Parts) == 0 {
		return nil, err
	}
	out := &objectParts{PartNumberMarker: after, MaxParts: min(limit, maxKeys)}
	for _, r := range m.Parts {
		for range r.Count {
			out.PartsCount++
			if number := out.PartsCount; number > after && len(out.Part) == out.MaxParts {
				out.IsTruncated = true
			} else if number > after {
				out.NextPartNumberMarker = number
				out.Part = append(out.Part, objectPart{number, r.Size, partSumXML(m.partSum(number))})
			}
		}
	}
	return out, nil
}
