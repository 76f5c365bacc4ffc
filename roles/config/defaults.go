package config

import "eucad/store/cloud"

// A new cloud has these unless its operator chooses others, however it is installed. Most configurations that were
// written for AWS expect a known region with three zones, and guests' SDKs would otherwise call Amazon.
const (
	DefaultRegion   = "us-east-1"
	DefaultZones    = 3
	DefaultAWSNames = cloud.AWSNamesRegional
)

// Defaulted says which of those settings the operator has left out. An existing cloud then keeps its own.
type Defaulted struct{ Region, Zones, AWSNames bool }
