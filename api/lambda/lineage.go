package lambda

import (
	"crypto/rand"
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"
	"strings"

	"eucad/store/cloud"
)

// A call's trace header lists how often each function has run in the chain of requests that led to it. AWS's SDKs copy
// the header into a function's own requests, and queues, topics, buckets and buses pass it on.
// https://docs.aws.amazon.com/lambda/latest/dg/invocation-recursion.html
const (
	maxRecursion = 16 // as on AWS
	maxLineage   = 32 // functions in a header
)

const recursiveInvocation = "RecursiveInvocationException"

// nextTrace returns the header for a call, or a Fault if the call would continue an endless chain.
func (s *server) nextTrace(called *snapshot, header string) (string, error) {
	next, runs := s.extendTrace(called, header)
	if runs >= maxRecursion && !called.function.AllowRecursion {
		s.record(called, "RecursiveInvocationsDropped", "Count", 1)
		return "", cloud.Faultf(recursiveInvocation, "Your Lambda function is being recursively invoked with other AWS "+
			"resources, and was stopped after %d calls. If that is intended, set its RecursiveLoop to Allow.", maxRecursion)
	}
	return next, nil
}

// extendTrace adds a run of a function to a header, and also returns how many it had before.
func (s *server) extendTrace(called *snapshot, header string) (next string, runs int) {
	own := fmt.Sprintf("%08x", crc32.ChecksumIEEE([]byte(called.function.ARN)))
	root, others, runs := parseTrace(header, own)
	var random [20]byte
	rand.Read(random[:])
	if root == "" {
		root = fmt.Sprintf("1-%08x-%x", s.DB.Now().Unix(), random[:12])
	}
	if len(others) < maxLineage {
		others = append(others, fmt.Sprintf("%s:%d", own, min(runs, maxRecursion)+1))
	}
	return fmt.Sprintf("Root=%s;Parent=%x;Sampled=0;Lineage=%s", root, random[12:], strings.Join(others, ",")), runs
}

// parseTrace returns the trace's ID, how often one function has run, and the entries of the others. It ignores what is
// malformed, because libraries add the header unasked.
func parseTrace(header, function string) (root string, others []string, runs int) {
	isID := func(text string, length int) bool {
		return len(text) == length && strings.Trim(text, "0123456789abcdef-") == ""
	}
	var lineage string
	for field := range strings.SplitSeq(header, ";") {
		switch key, value, _ := strings.Cut(strings.TrimSpace(field), "="); {
		case key == "Root" && isID(value, len("1-")+8+len("-")+24):
			root = value
		case key == "Lineage":
			lineage = value
		}
	}
	for entry := range strings.SplitSeq(lineage, ",") {
		id, text, _ := strings.Cut(entry, ":")
		switch n, err := strconv.ParseUint(text, 10, 8); {
		case err != nil || !isID(id, 8) || len(text) > 2:
		case id == function:
			runs = max(runs, int(n))
		case len(others) < maxLineage && !slices.Contains(others, entry):
			others = append(others, entry)
		}
	}
	return root, others, runs
}
