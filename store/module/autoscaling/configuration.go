package autoscaling

import (
	"context"
	"time"

	"eucad/store"
)

// A Configuration is a launch configuration. It never changes.
type Configuration struct {
	ARN, AccountID, Name string
	Created              time.Time
	Sealed               []byte // the request that created it, whose user data may hold secrets
}

// Configurations are keyed by ARN.
var Configurations = store.NewTable(
	store.Noun{Kind: KindConfiguration, Uses: []store.Use{{Kind: "'" + QuotaConfigurations + "'", N: "1"}}},
	func(c *Configuration) (id, account string) { return c.ARN, c.AccountID },
	store.Column[Configuration]{Name: "name", Value: func(c *Configuration) any { return c.Name }})

var configurationNamed = Configurations.Where("account_id = ? AND name = ?")

// FindConfiguration returns an account's launch configuration, and whether it exists.
func FindConfiguration(ctx context.Context, r store.Reader, account, name string) (Configuration, bool, error) {
	return Configurations.First(ctx, r, configurationNamed, account, name)
}
