package main

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"eucad/store/cloud"
	"eucad/store/cloud/charge"
	"eucad/store/schema"
)

const quotasIntroduction = `# Quotas

These are the quotas of a new account. An operator [changes them](../operate/accounts.md#set-quotas) with
~eucad account limit NAME QUOTA=VALUE~, up to the maximum if there is one. The account ~admin~ is limited only by the
maximums.

Tenants can read the quotas that have a code through the Service Quotas API. Its ~GetQuotaUtilizationReport~ gives the
usage of those that apply per account, except ~buckets~. The report's ID is always ~current~, and it is made when it
is read.

- Spot instances and open Spot requests count against ~spot-vcpus~. Other instances of all families, and idle slots of
  Capacity Reservations, count against ~vcpus~.
- An operator must grant ~dedicated-hosts~, because a host can be a node of any size.
- A snapshot counts with the size of its volume.
- The quotas for KMS, parameters and secrets protect the database that all accounts share, so some differ from AWS's.
`

func quotasPage() string {
	var b strings.Builder
	b.WriteString(strings.ReplaceAll(quotasIntroduction, "~", "`"))
	titles := map[string]string{"ssm": "Parameter Store", "secretsmanager": "Secrets Manager", "route53": "Route 53",
		"logs": "CloudWatch Logs", "events": "EventBridge", "dlm": "Data Lifecycle Manager", "rbin": "Recycle Bin",
		"cloudformation": "CloudFormation", "lambda": "Lambda", "ec2": "EC2, EBS, VPC and S3"}
	for _, m := range schema.Modules() {
		if len(m.Quotas) > 0 {
			writeQuotas(&b, cmp.Or(titles[m.Name], strings.ToUpper(m.Name)), m.Quotas, m.Name == "ec2" || m.Name == "elb")
		}
	}
	writeQuotas(&b, "Records of all services", charge.Quotas(), false)
	b.WriteString("\nSome services have another code for these. See [Records](throttling.md#records).\n")
	return b.String()
}

func writeQuotas(b *strings.Builder, title string, quotas []cloud.Quota, inServiceQuotas bool) {
	row := func(cells ...string) {
		if !inServiceQuotas {
			cells = cells[:len(cells)-1]
		}
		fmt.Fprintf(b, "| %s |\n", strings.Join(cells, " | "))
	}
	fmt.Fprintf(b, "\n## %s\n\n", title)
	row("Quota", "Default", "Unit", "Maximum", "Error", "Service and code")
	row("---", "---:", "---", "---:", "---", "---")
	for _, q := range quotas {
		maximum := "-"
		if q.Max > 0 {
			maximum = withCommas(q.Max)
		}
		row("`"+q.Kind+"`", withCommas(q.Default), q.Unit+" per "+q.Per, maximum, "`"+q.Fault+"`",
			cmp.Or(strings.TrimSpace(q.Service+" "+q.Code), "-"))
	}
}

func withCommas(n int64) string {
	if n < 1000 {
		return strconv.FormatInt(n, 10)
	}
	return fmt.Sprintf("%s,%03d", withCommas(n/1000), n%1000)
}
