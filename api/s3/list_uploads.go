package s3

import (
	"net/http"
	"strings"

	"eucad/store/object"
)

// listUploads lists uploads that are neither complete nor aborted.
func (c *call) listUploads() error {
	most, err := c.most("max-uploads")
	if err != nil {
		return err
	}
	name, id := c.params.Get("key-marker"), c.params.Get("upload-id-marker")
	if name == "" {
		id = ""
	}
	all, err := c.groupUploads(name, id, most+1)
	if err != nil {
		return err
	}
	p, err := c.newPage("ListMultipartUploadsResult")
	if err != nil {
		return err
	}
	p.name("KeyMarker", name)
	p.text("UploadIdMarker", id)
	p.int("MaxUploads", int64(most))
	more := len(all) > most
	p.bool("IsTruncated", more)
	var last object.Upload
	if all = all[:min(len(all), most)]; len(all) > 0 && (more || all[len(all)-1].ID != "") {
		last = all[len(all)-1]
	}
	p.name("NextKeyMarker", last.Name)
	p.text("NextUploadIdMarker", last.ID)
	for _, u := range all {
		if u.ID == "" {
			p.prefixes([]string{u.Name})
			continue
		}
		p.open("Upload")
		p.name("Key", u.Name)
		p.text("UploadId", u.ID)
		p.owner(objectOwner(c.bucket, u.Meta))
		p.account("Initiator", objectOwner(c.bucket, u.Meta))
		p.storage(summaryOf(u.Meta))
		p.text("Initiated", xmlTime(u.Begun))
		p.close("Upload")
	}
	p.close("ListMultipartUploadsResult")
	return c.write(http.StatusOK, p.b)
}

// groupUploads returns up to limit uploads after the given one. Those with a common prefix up to
// the request's delimiter become one entry, which has that prefix as its name, and no ID.
func (c *call) groupUploads(name, id string, limit int) (out []object.Upload, _ error) {
	prefix, delimiter := c.params.Get("prefix"), c.params.Get("delimiter")
	group := func(name string) string {
		rest, ok := strings.CutPrefix(name, prefix)
		if before, _, found := strings.Cut(rest, delimiter); ok && found && delimiter != "" {
			return prefix + before + delimiter
		}
		return ""
	}
	const groupedBatch = 16 // what follows a common prefix in a batch is discarded
	for len(out) < limit {
		if g := group(name); g != "" {
			name, id = g+"\xff", ""
		}
		batch := limit - len(out)
		if delimiter != "" {
			batch = min(batch, groupedBatch)
		}
		all, err := c.s.Store.Uploads(c.Context(), c.bucket, prefix, name, id, batch)
		if err != nil || len(all) == 0 {
			return out, err
		}
		for _, u := range all {
			name, id = u.Name, u.ID
			if g := group(name); g != "" {
				out = append(out, object.Upload{Name: g})
				break
			}
			out = append(out, u)
		}
	}
	return out, nil
}

func (c *call) listParts() error {
	most, err := c.most("max-parts")
	if err != nil {
		return err
	}
	after, err := naturalNumber("part-number-marker", c.params.Get("part-number-marker"), 0)
	if err != nil {
		return err
	}
	id := c.params.Get("uploadId")
	u, all, err := c.s.Store.Parts(c.Context(), c.bucket, c.key, id, after, most+1)
	if err != nil {
		return err
	}
	p, err := c.newPage("ListPartsResult")
	if err != nil {
		return err
	}
	p.name("Key", c.key)
	p.text("UploadId", id)
	p.owner(objectOwner(c.bucket, u.Meta))
	p.account("Initiator", objectOwner(c.bucket, u.Meta))
	p.storage(summaryOf(u.Meta))
	p.int("PartNumberMarker", int64(after))
	p.int("MaxParts", int64(most))
	more := len(all) > most
	p.bool("IsTruncated", more)
	if all = all[:min(len(all), most)]; len(all) > 0 {
		p.int("NextPartNumberMarker", int64(all[len(all)-1].Number))
	} else {
		p.int("NextPartNumberMarker", 0)
	}
	c.describeAbort(u.Begun)
	for i := range all {
		p.open("Part")
		p.int("PartNumber", int64(all[i].Number))
		p.text("LastModified", xmlTime(all[i].Modified))
		p.text("ETag", quoted(all[i].ETag))
		p.int("Size", all[i].Size)
		if s := sumOf(&all[i]); s.Value != "" {
			p.text("Checksum"+s.Algorithm, s.Value)
		}
		p.close("Part")
	}
	p.close("ListPartsResult")
	return c.write(http.StatusOK, p.b)
}
