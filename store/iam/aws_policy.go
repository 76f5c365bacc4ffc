package iam

import (
	_ "embed"
	"encoding/json"
	"sync"
)

// scripts/genpolicies writes this file, whose first line gives its origin.
//
//go:embed aws_policies.json
var awsPolicies []byte

// AWSPolicies returns AWS's managed policies by ARN. The caller must not change them.
var AWSPolicies = sync.OnceValue(func() map[string]Policy {
	var file struct{ Policies []Policy }
	if err := json.Unmarshal(awsPolicies, &file); err != nil {
		panic(err) // the file is part of the binary, and a test reads it
	}
	byARN := map[string]Policy{}
	for _, p := range file.Policies {
		byARN[p.ARN()] = p
	}
	return byARN
})
