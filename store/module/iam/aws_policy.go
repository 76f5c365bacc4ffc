package iam

import (
	"bytes"
	"crypto/sha256"
	_ "embed"
	"encoding/base32"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"sync"
	"time"
	"weak"

	"github.com/mikelolasagasti/xz"
)

// awsArchive is written by scripts/genpolicies, which describes its format. It is one stream, because the policies
// repeat each other: in blocks they would take half as much space again. aws_policies.LICENSE gives their origin.
//
//go:embed aws_policies.xz
var awsArchive []byte

// awsCache keeps the documents that have been used. It keeps the whole text, of 3 MiB, only until the next garbage
// collection, which is enough for a client that reads many policies in a row.
var awsCache struct {
	sync.Mutex
	lines     weak.Pointer[[]string]
	documents sync.Map // by line
}

// awsLines returns the lines of awsArchive. Callers must clone what they keep.
func awsLines() []string {
	awsCache.Lock()
	defer awsCache.Unlock()
	lines := awsCache.lines.Value()
	if lines == nil {
		var text strings.Builder
		text.Grow(14 * len(awsArchive))
		r, err := xz.NewReader(bytes.NewReader(awsArchive), 0)
		if err == nil {
			_, err = io.Copy(&text, r)
		}
		if err != nil {
			panic(err) // the file is part of the binary, and a test reads it
		}
		lines = new(strings.Split(text.String(), "\n"))
		awsCache.lines = weak.Make(lines)
	}
	return *lines
}

func awsDocument(line int) string {
	document, ok := awsCache.documents.Load(line)
	if !ok {
		document, _ = awsCache.documents.LoadOrStore(line, strings.Clone(awsLines()[line]))
	}
	return document.(string)
}

// AWSPolicies returns AWS's managed policies, ordered by their names in lower case. The caller must not change them.
var AWSPolicies = sync.OnceValue(func() []Policy {
	lines := awsLines()
	all := make([]Policy, len(lines)/2)
	for i := range all {
		p := &all[i]
		var created, age int64
		if _, err := fmt.Sscan(lines[i], &p.Name, &p.Default, &created, &age); err != nil {
			panic(err)
		}
		p.Path, p.Name = path.Split(p.Name)
		p.AccountID, p.Created, p.Latest = "aws", time.Unix(created, 0).UTC(), p.Default
		p.Versions = []PolicyVersion{{Number: p.Default, Created: time.Unix(created+age, 0).UTC(), awsLine: len(all) + i}}
		sum := sha256.Sum256([]byte(p.ARN())) // AWS's unique IDs are not published
		p.ID = "ANPA" + base32.StdEncoding.EncodeToString(sum[:])[:17]
	}
	return all
})

// FindAWSPolicy returns the AWS managed policy that has this ARN, and whether it exists.
func FindAWSPolicy(arn string) (Policy, bool) {
	if account, _, _, name := ParseARN(arn); account == "aws" {
		all := AWSPolicies()
		i, ok := slices.BinarySearchFunc(all, strings.ToLower(name), func(p Policy, name string) int {
			return strings.Compare(strings.ToLower(p.Name), name)
		})
		if ok && all[i].ARN() == arn {
			return all[i], true
		}
	}
	return Policy{}, false
}
