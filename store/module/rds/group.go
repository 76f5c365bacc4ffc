package rds

import "eucad/store"

// A Group has what all kinds of groups have.
type Group struct {
	ARN, AccountID, Name string
	Description          string
	Tags                 map[string]string `json:",omitempty"`
}

// A SubnetGroup lists the subnets in which a database may have servers.
type SubnetGroup struct {
	Group
	VpcID   string
	Subnets []string
}

// A ParameterGroup is one for instances or for clusters, as its ARN says. The default groups have no row.
type ParameterGroup struct {
	Group
	Family     string
	Parameters map[string]Parameter `json:",omitempty"` // those that its owner has set
}

// A Parameter is a value in a ParameterGroup.
type Parameter struct{ Value, ApplyMethod string }

// An OptionGroup has no options. Common modules create one for each database.
type OptionGroup struct {
	Group
	Engine, MajorVersion string
}

// The tables of groups, by ARN.
var (
	SubnetGroups = store.NewTable(noun("rds_subnet_group", uses(QuotaSubnetGroups, "1")),
		func(g *SubnetGroup) (id, account string) { return g.ARN, g.AccountID })

	ParameterGroups = store.NewTable(noun("rds_parameter_group", uses(QuotaParameterGroups, "1")),
		func(g *ParameterGroup) (id, account string) { return g.ARN, g.AccountID })

	OptionGroups = store.NewTable(noun("rds_option_group", uses(QuotaOptionGroups, "1")),
		func(g *OptionGroup) (id, account string) { return g.ARN, g.AccountID })
)
