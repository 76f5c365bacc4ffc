// Package access tests, in a simulated cloud, how a call is decoded, identified and authorized: the pipeline and its
// protocols, IAM, STS, Service Quotas and Instance Connect. They share a package because linking a cloud is slow.
package access
