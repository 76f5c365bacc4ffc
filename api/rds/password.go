package rds

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"slices"
	"strings"

	"eucad/api/protocol"
	"eucad/api/query"
	"eucad/api/rds/wire"
	"eucad/api/serviceguest"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/rds"
)

// Secrets keeps master passwords in Secrets Manager, in RDS's own transactions. It is secretsmanager.Owned.
type Secrets interface {
	Create(ctx context.Context, tx store.Tx, id, name, description, key string, tags map[string]string,
		value []byte) (arn, keyARN string, _ error)
	Rotate(ctx context.Context, tx store.Tx, arn string, value []byte) error
	Delete(ctx context.Context, tx store.Tx, arn string) error
}

// The engines, or their supervisors, use these names themselves.
var (
	reservedUsers     = []string{"public", "none", "user", "current_user", "current_role", "session_user"}
	reservedDatabases = []string{"rdsadmin", "template0", "template1", "mysql", "sys", "information_schema",
		"performance_schema"}
)

// setNames gives new data its master user and its first database.
func setNames(d *rds.Data, r *request) error {
	d.MasterUser, d.Name = query.Val(r.MasterUsername), query.Val(r.DBName)
	const pattern = `[a-zA-Z]\w{0,62}`
	switch user := strings.ToLower(d.MasterUser); {
	case user == "":
		return invalid("The parameter MasterUsername must be provided and must not be blank.")
	case !protocol.Matches(pattern, user) || isMySQL(d.Engine) && len(user) > 32:
		return invalid("Invalid master user name. It must begin with a letter, and have only letters, digits and " +
			"underscores: at most 32 for MySQL, and 63 for PostgreSQL.")
	case slices.Contains(reservedUsers, user) || protocol.Matches(`(rdsadmin|rdsrepl|rds_|pg_)\w*`, user):
		return invalid("MasterUsername %s cannot be used as it is a reserved word used by the engine", d.MasterUser)
	case d.Name != "" && !protocol.Matches(pattern, d.Name):
		return invalid("DBName must begin with a letter and contain at most 63 alphanumeric characters and underscores.")
	case slices.Contains(reservedDatabases, strings.ToLower(d.Name)):
		return invalid("DBName %s cannot be used. It is a reserved word for this engine.", d.Name)
	case r.MasterUserPassword == nil && !query.Val(r.ManageMasterUserPassword):
		return invalid("The parameter MasterUserPassword must be provided and must not be blank. Or set " +
			"ManageMasterUserPassword, which keeps a generated one in Secrets Manager.")
	}
	return nil
}

func checkPassword(engine, password string) error {
	const prefix = "The parameter MasterUserPassword is not a valid password"
	limit := 128
	if isMySQL(engine) {
		limit = 41
	}
	switch {
	case len(password) < 8:
		return invalid(prefix + " because it is shorter than 8 characters.")
	case len(password) > limit:
		return invalid(prefix+" because it is longer than %d characters.", limit)
	case !protocol.Matches(`[!-~]+`, password) || strings.ContainsAny(password, `/"@`):
		return invalid(prefix + `. Only printable ASCII characters besides '/', '@', '"', ' ' may be used.`)
	}
	return nil
}

func (r *request) changesPassword() bool {
	return r.MasterUserPassword != nil || r.MasterUserSecretKmsKeyId != nil || query.Val(r.ManageMasterUserPassword) ||
		query.Val(r.RotateMasterUserPassword)
}

// setPassword applies what a request says about the master password. d must have its name.
func (s *server) setPassword(ctx context.Context, tx store.Tx, d *rds.Database, r *request) error {
	managed, key := *cmp.Or(r.ManageMasterUserPassword, new(d.Secret != nil)), query.Val(r.MasterUserSecretKmsKeyId)
	switch rotate := query.Val(r.RotateMasterUserPassword); {
	case managed && r.MasterUserPassword != nil:
		return invalid("You can't specify MasterUserPassword for a database with ManageMasterUserPassword enabled.")
	case !managed && (key != "" || rotate):
		return invalid("MasterUserSecretKmsKeyId and RotateMasterUserPassword need ManageMasterUserPassword.")
	case !managed && r.MasterUserPassword == nil && d.Secret != nil:
		return invalid("To turn off ManageMasterUserPassword, you must specify MasterUserPassword.")
	case !managed && r.MasterUserPassword == nil:
		return nil
	case !managed:
		d.SetPassword(tx.Rx, *r.MasterUserPassword)
		return cmp.Or(checkPassword(d.Engine, *r.MasterUserPassword), s.deleteSecret(ctx, tx, d))
	case d.Secret == nil:
		return s.createSecret(ctx, tx, d, key)
	case rotate && !query.Val(r.ApplyImmediately):
		return conflicting("You must specify ApplyImmediately when rotating the master user password.")
	case rotate:
		return cmp.Or(s.checkSameKey(ctx, tx.Rx, key, d.Secret.KMSKey),
			explainSecret(s.Secrets.Rotate(ctx, tx, d.Secret.ARN, generatePassword(tx.Rx, d))))
	}
	return s.checkSameKey(ctx, tx.Rx, key, d.Secret.KMSKey)
}

// generatePassword gives d a new password, and returns the value of its secret.
func generatePassword(rx store.Rx, d *rds.Database) []byte {
	password := rand.Text()
	d.SetPassword(rx, password)
	value, _ := json.Marshal(map[string]string{"username": d.MasterUser, "password": password})
	return value
}

// RenewPassword rotates the master password of the database with a resource ID. It is secretsmanager.Owned.Renew.
func RenewPassword(ctx context.Context, tx store.Tx, id string) ([]byte, error) {
	d, err := findDatabase(ctx, tx.Rx, id)
	if err != nil {
		return nil, err
	}
	value := generatePassword(tx.Rx, d)
	return value, d.Save(ctx, tx)
}

func (s *server) createSecret(ctx context.Context, tx store.Tx, d *rds.Database, key string) error {
	name, noun, tag := "rds!db-", "instance", "aws:rds:primaryDBInstanceArn"
	if d.Cluster != nil {
		name, noun, tag = "rds!cluster-", "cluster", "aws:rds:primaryDBClusterArn"
	}
	arn, keyARN, err := s.Secrets.Create(ctx, tx, d.ID, name+protocol.NewID(),
		"The secret associated with the primary RDS DB "+noun+": "+d.ARN(), key, map[string]string{tag: d.ARN()},
		generatePassword(tx.Rx, d))
	d.Secret = &rds.Secret{ARN: arn, KMSKey: keyARN, Status: "active"}
	return explainSecret(err)
}

// deleteSecret deletes d's, if it has one.
func (s *server) deleteSecret(ctx context.Context, tx store.Tx, d *rds.Database) error {
	if d.Secret == nil {
		return nil
	}
	arn := d.Secret.ARN
	d.Secret = nil
	return s.Secrets.Delete(ctx, tx, arn)
}

// explainSecret turns a Fault of Secrets Manager into one of RDS.
func explainSecret(err error) error {
	switch f, ok := errors.AsType[*cloud.Fault](err); {
	case !ok || f.Code == cloud.AccessDenied:
		return err
	case strings.Contains(f.Msg, "KMS"):
		return cloud.Faultf(keyNotAccessible, "The key of the master password's secret is not usable. %s", f.Msg)
	default:
		return invalid("Secrets Manager cannot store the master password. %s", f.Msg)
	}
}

func describeSecret(ctx context.Context, rx store.Rx, d *rds.Database) (*wire.MasterUserSecret, error) {
	if d.Secret == nil {
		return nil, nil
	}
	out := &wire.MasterUserSecret{SecretArn: &d.Secret.ARN, KmsKeyId: &d.Secret.KMSKey, SecretStatus: &d.Secret.Status}
	err := serviceguest.CheckKey(ctx, rx, d.Secret.KMSKey)
	if cloud.FaultCode(err) != "" {
		out.SecretStatus, err = new("impaired"), nil
	}
	return out, err
}
