package store

import "context"

// Encrypted describes the values that a Module keeps under KMS keys. Checks, backups, restores and the deletion of
// accounts then cover them, and the service gets the key alias/aws/NAME.
type Encrypted struct {
	Noun string // in messages: "parameter"

	// Tables hold the resources, and then their parts. An adopted account gets their rows back.
	Tables []AnyTable

	// EachKeyUse calls fn with the KMS key ID of each value in the cloud.
	EachKeyUse func(ctx context.Context, r Reader, fn func(account, name, keyID string)) error

	// EachUndecryptable calls fn for each value that cannot be decrypted, and says whether its key is absent.
	EachUndecryptable func(ctx context.Context, rx Rx, fn func(name string, absent bool, why error)) error
}
