// Package storage tests, in a simulated cloud, the services that store and encrypt data: S3, EBS, Data Lifecycle
// Manager, KMS, Parameter Store and Secrets Manager. They share a package because linking a cloud is slow.
package storage
