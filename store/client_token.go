package store

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/base64"
	"errors"
	"time"

	"eucad/store/cloud"
)

// TokenMismatch is the code of the Fault of a client token that is used for another request.
const TokenMismatch = "IdempotentParameterMismatch"

// Idempotent returns what an earlier request with the same client token came
// to, and whether there was one. Another request (another hash) under the same
// token is a Fault, beside that result (EC2 docs: "Ensuring
// idempotency in Amazon EC2 API requests").
func (rx Rx) Idempotent(
	ctx context.Context, account, action, token, hash string,
) (result string, found bool, err error) {
	var stored string
	err = rx.c.queryRow(ctx, `SELECT result FROM client_token WHERE account_id = ? AND action = ? AND token = ?`,
		account, action, token).Scan(&stored)
	if errors.Is(err, sql.ErrNoRows) {
		return "", false, nil
	} else if err != nil {
		return "", false, err
	}
	b, err := base64.StdEncoding.DecodeString(stored)
	if err == nil {
		b, err = rx.Unseal(b, tokenLabel(account, action, token))
	}
	if err != nil {
		return "", false, err
	}
	n := min(len(hash), len(b)) // an action's hashes have one length
	if string(b[:n]) != hash {
		return string(b[n:]), false, cloud.Faultf(TokenMismatch,
			"The client token '%s' was used before, with other parameters; use a new token for a new request.", token)
	}
	return string(b[n:]), true, nil
}

// KeepToken remembers what a request with a client token came to.
func (tx Tx) KeepToken(ctx context.Context, account, action, token, hash, result string) error {
	return tx.c.exec(ctx,
		`INSERT INTO client_token (account_id, action, token, hash, result, created) VALUES (?, ?, ?, '', ?, ?)`,
		account, action, token, tx.sealResult(account, action, token, hash, result), tx.now.UnixMilli())
}

// sealResult encrypts a result together with its request's hash, because either could reveal a secret.
func (rx Rx) sealResult(account, action, token, hash, result string) string {
	return base64.StdEncoding.EncodeToString(rx.Seal([]byte(hash+result), tokenLabel(account, action, token)))
}

func tokenLabel(account, action, token string) string {
	return "client token " + account + " " + action + " " + token
}

// sealTokens encrypts the results of EC2 and EBS, which earlier releases stored in plaintext beside their hashes.
func sealTokens(ctx context.Context, tx Tx) error {
	rows, err := tx.c.query(ctx, `SELECT account_id, action, token, hash, result FROM client_token WHERE hash <> ''`)
	if err != nil {
		return err
	}
	var updates [][]any
	for err == nil && rows.Next() {
		var account, action, token, hash, result string
		err = rows.Scan(&account, &action, &token, &hash, &result)
		updates = append(updates, []any{tx.sealResult(account, action, token, hash, result), account, action, token})
	}
	err = cmp.Or(err, rows.Err())
	rows.Close()
	for i := 0; err == nil && i < len(updates); i++ {
		err = tx.c.exec(ctx,
			`UPDATE client_token SET hash = '', result = ? WHERE account_id = ? AND action = ? AND token = ?`, updates[i]...)
	}
	return err
}

// ExpireTokens forgets client tokens that are older than before.
func (tx Tx) ExpireTokens(ctx context.Context, before time.Time) error {
	return tx.c.exec(ctx, `DELETE FROM client_token WHERE created < ?`, before.UnixMilli())
}
