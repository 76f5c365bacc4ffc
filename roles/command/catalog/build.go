package catalog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"eucad/store/base/lazy"
	"eucad/store/base/textfile"
)

const buildPlaceholder = "{build}"

// number is what a placeholder stands for: 20261201, 9.5 or 20240717-1811.
const number = `[0-9]+(?:[.-][0-9]+)*`

// A Build is the file that an entry's directory offers now.
type Build struct {
	*Entry
	Location  string // a URL or a path
	Algorithm string // "sha256" or "sha512"
	Checksum  string

	values map[string]string // by placeholder
}

// Latest reads the checksum file of an entry and returns the newest build in it. With a mirror, it
// reads https://HOST/PATH from mirror/HOST/PATH.
func (e *Entry) Latest(ctx context.Context, mirror string) (*Build, error) {
	dir := strings.TrimSuffix(e.URL, "/") + "/"
	if _, rest, ok := strings.Cut(dir, "://"); ok && mirror != "" {
		dir = strings.TrimSuffix(mirror, "/") + "/" + rest
	}
	sums, modified, err := readText(ctx, dir+e.Checksums)
	if err != nil {
		return nil, err
	}
	b, err := e.newest(sums)
	if err != nil {
		return nil, err
	}
	b.Location = dir + b.Location
	if b.values[buildPlaceholder] == "" {
		b.values[buildPlaceholder], err = e.buildNumber(ctx, dir, modified)
	}
	return b, err
}

const hexSum = `(?P<sum>[0-9a-fA-F]{64}|[0-9a-fA-F]{128})`

// The lines of sha256sum and sha512sum, without and with --tag. Others, such as those of a PGP
// signature, are skipped.
var (
	gnuLine = lazy.Regexp(`^` + hexSum + `\s+\*?(?:\./)?(?P<file>.+)$`)
	bsdLine = lazy.Regexp(`^SHA(?:256|512) ?\((?:\./)?(?P<file>.+)\) ?= ?` + hexSum + `$`)
)

// newest returns the file in sums that matches e.File and has the highest numbers.
func (e *Entry) newest(sums textfile.File) (*Build, error) {
	literals := placeholder.Split(e.File, -1)
	for i := range literals {
		literals[i] = regexp.QuoteMeta(literals[i])
	}
	pattern, err := regexp.Compile("^" + strings.Join(literals, "("+number+")") + "$")
	if err != nil {
		return nil, err
	}
	var best *Build
	for _, line := range sums.Lines() {
		file, sum := parseChecksum(line.Text)
		found := pattern.FindStringSubmatch(file)
		if found == nil || best != nil && compareNumbers(file, best.Location) <= 0 {
			continue
		}
		best = &Build{Entry: e, Location: file, Algorithm: "sha" + strconv.Itoa(4*len(sum)), Checksum: sum,
			values: map[string]string{}}
		for i, name := range placeholder.FindAllString(e.File, -1) {
			best.values[name] = found[i+1]
		}
	}
	if best == nil {
		return nil, fmt.Errorf("%s has no SHA-256 or SHA-512 checksum for %s", sums.Name, e.File)
	}
	return best, nil
}

func parseChecksum(line string) (file, sum string) {
	for _, form := range []*regexp.Regexp{gnuLine(), bsdLine()} {
		if m := form.FindStringSubmatch(line); m != nil {
			return m[form.SubexpIndex("file")], strings.ToLower(m[form.SubexpIndex("sum")])
		}
	}
	return "", ""
}

var digits = lazy.Regexp(`[0-9]+`)

// compareNumbers orders file names by the numbers in them, so that 9.10 is after 9.9.
func compareNumbers(a, b string) int {
	return slices.CompareFunc(digits().FindAllString(a, -1), digits().FindAllString(b, -1), func(x, y string) int {
		x, y = strings.TrimLeft(x, "0"), strings.TrimLeft(y, "0")
		return cmp.Or(cmp.Compare(len(x), len(y)), strings.Compare(x, y))
	})
}

// buildNumber returns the number in the build file or, without that file, the date of the checksum file.
func (e *Entry) buildNumber(ctx context.Context, dir string, modified time.Time) (string, error) {
	date := modified.UTC().Format("20060102")
	if e.BuildFile == "" {
		return date, nil
	}
	f, _, err := readText(ctx, dir+e.BuildFile)
	if errors.Is(err, fs.ErrNotExist) { // a mirror need not have it
		return date, nil
	}
	if err != nil {
		return "", err
	}
	found := regexp.MustCompile(regexp.QuoteMeta(e.BuildMarker) + `["':=\s]*(` + number + `)`).FindStringSubmatch(f.Text)
	if found == nil {
		return "", fmt.Errorf("%s has no build number after %q", f.Name, e.BuildMarker)
	}
	return found[1], nil
}

// Origin identifies the file of a build, whatever its name and wherever it was downloaded.
func (b *Build) Origin() string { return b.Name + " " + b.Algorithm + ":" + b.Checksum }

// Expand replaces the placeholders in text.
func (b *Build) Expand(text string) string {
	return placeholder.ReplaceAllStringFunc(text, func(name string) string { return cmp.Or(b.values[name], name) })
}

func (b *Build) checkPlaceholders(text string) error {
	if name := placeholder.FindString(b.Expand(text)); name != "" {
		return fmt.Errorf("the placeholder %s does not occur in file", name)
	}
	return nil
}

// CurrentParameters returns the parameters that follow the newest build: those without placeholders.
func (b *Build) CurrentParameters() []string {
	return slices.DeleteFunc(slices.Clone(b.Parameters), placeholder.MatchString)
}

// Rename appends .1, .2 and so on to the build number while the image's name is taken, as it is
// when two builds have the same date.
func (b *Build) Rename(taken func(imageName string) bool) {
	build := b.values[buildPlaceholder]
	for n := 1; taken(b.Expand(b.ImageName)); n++ {
		b.values[buildPlaceholder] = build + "." + strconv.Itoa(n)
	}
}
