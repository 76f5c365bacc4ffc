// Package catalog knows where distributions publish their cloud images, and under which owners,
// names and parameters the same images appear on AWS.
package catalog

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"eucad/store/base/textfile"
	"eucad/store/cloud"
)

//go:embed catalog.json
var builtIn string

// A Catalog is the content of a catalog file; docs/reference/images.md describes the format.
type Catalog struct {
	Images []Entry `json:"images"`
}

// An Entry describes one release of a distribution. File, ImageName, Description and Parameters
// may contain placeholders such as {build}.
type Entry struct {
	Name        string `json:"name"`
	Description string `json:"description,omitempty"`
	User        string `json:"user,omitempty"` // for SSH
	Note        string `json:"note,omitempty"` // printed after a pull

	URL         string `json:"url"` // of the directory with the following files
	Checksums   string `json:"checksums"`
	File        string `json:"file"`
	BuildFile   string `json:"build_file,omitempty"`
	BuildMarker string `json:"build_marker,omitempty"` // the text before the build number in BuildFile

	Owner       string   `json:"owner"`
	OwnerAlias  string   `json:"owner_alias,omitempty"`
	ImageName   string   `json:"image_name"`
	Parameters  []string `json:"parameters,omitempty"`
	Arch        string   `json:"arch,omitempty"`
	UEFI        bool     `json:"uefi,omitempty"`
	NoCloud     bool     `json:"nocloud,omitempty"`
	ImdsSupport string   `json:"imds_support,omitempty"`
	RootDevice  string   `json:"root_device,omitempty"`
	RootGiB     int64    `json:"root_gib,omitempty"`
	RootType    string   `json:"root_type,omitempty"`
}

// Load reads the catalog in a file or at a URL, or the built-in one if location is "".
func Load(ctx context.Context, location string) (*Catalog, error) {
	if location == "" {
		return parse(textfile.File{Name: "built-in catalog", Text: builtIn})
	}
	f, _, err := readText(ctx, location)
	if err != nil {
		return nil, fmt.Errorf("read the catalog: %w", err)
	}
	return parse(f)
}

func parse(f textfile.File) (*Catalog, error) {
	c := new(Catalog)
	doc, err := f.JSON(c)
	if err != nil {
		return nil, err
	}
	if len(c.Images) == 0 {
		return nil, doc.At("images").Errorf("the catalog has no images")
	}
	for i, e := range c.Images {
		field, err := e.check()
		if slices.ContainsFunc(c.Images[:i], func(o Entry) bool { return o.Name == e.Name }) {
			field, err = "name", fmt.Errorf("%q is listed twice", e.Name)
		}
		if err != nil {
			return nil, doc.At("images", i, field).Errorf("%s: %v", field, err)
		}
	}
	return c, nil
}

var (
	entryName       = regexp.MustCompile(`^[a-zA-Z0-9][a-zA-Z0-9._-]*$`)
	placeholder     = regexp.MustCompile(`\{[a-z]+\}`)
	publicParameter = regexp.MustCompile(`^/aws/service(/[a-zA-Z0-9_.-]+)+$`)
)

// maxRootGiB is the largest volume that every allowed root type can have.
const maxRootGiB = 16 << 10

// check returns what is wrong with an entry, and in which field.
func (e *Entry) check() (field string, err error) {
	// A sample build shows whether the patterns give valid names.
	sample := Build{values: map[string]string{buildPlaceholder: "1"}}
	for _, name := range placeholder.FindAllString(e.File, -1) {
		sample.values[name] = "1"
	}
	image := cloud.Image{Name: sample.Expand(e.ImageName)}
	unless := func(ok bool, problem string) error {
		if ok {
			return nil
		}
		return errors.New(problem)
	}
	for _, c := range []struct {
		field string
		err   error
	}{
		{"name", unless(entryName.MatchString(e.Name), "must consist of letters, digits, '.', '-' and '_'")},
		{"url", unless(isURL(e.URL) || strings.HasPrefix(e.URL, "/"), "must be an http or https URL, or an absolute path")},
		{"checksums", unless(e.Checksums != "", "is required")},
		{"file", unless(e.File != "", "is required")},
		{"build_marker", unless((e.BuildFile == "") == (e.BuildMarker == ""), "must be given together with build_file")},
		{"build_file", unless(e.BuildFile == "" || !strings.Contains(e.File, buildPlaceholder),
			"has no effect, because file contains {build}")},
		{"owner", cloud.Vendor{ID: e.Owner}.Check()},
		{"owner_alias", cloud.Vendor{ID: e.Owner, Alias: e.OwnerAlias}.Check()},
		{"image_name", unless(strings.Contains(e.ImageName, buildPlaceholder), "must contain {build}")},
		{"image_name", cmp.Or(sample.checkPlaceholders(e.ImageName), image.Check())},
		{"description", cmp.Or(sample.checkPlaceholders(e.Description), image.Describe(e.Description))},
		{"parameters", sample.checkPlaceholders(strings.Join(e.Parameters, " "))},
		{"parameters", unless(!slices.ContainsFunc(e.Parameters, func(p string) bool {
			return !publicParameter.MatchString(sample.Expand(p))
		}), "must be paths under /aws/service/")},
		{"arch", unless(slices.Contains([]string{"", "x86_64", "arm64"}, e.Arch), "must be x86_64 or arm64")},
		{"imds_support", unless(e.ImdsSupport == "" || e.ImdsSupport == "v2.0", "must be v2.0")},
		{"root_device", unless(e.RootDevice == "" || cloud.IsRootDevice(e.RootDevice), "must be /dev/sda1 or /dev/xvda")},
		{"root_gib", unless(e.RootGiB >= 0 && e.RootGiB <= maxRootGiB, fmt.Sprint("must be 0 to ", maxRootGiB))},
		{"root_type", unless(slices.Contains([]string{"", "gp2", "gp3"}, e.RootType), "must be gp2 or gp3")},
	} {
		if c.err != nil {
			return c.field, c.err
		}
	}
	return "", nil
}

// Find returns the entry with a name.
func (c *Catalog) Find(name string) (*Entry, error) {
	var names []string
	for i, e := range c.Images {
		if e.Name == name {
			return &c.Images[i], nil
		}
		names = append(names, e.Name)
	}
	return nil, fmt.Errorf("the catalog has no image %q; it has %s", name, strings.Join(names, ", "))
}
