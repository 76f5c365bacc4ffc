package admin

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"unicode"

	"eucad/store"
	"eucad/store/cloud"
)

// Limits of a list of new accounts. They are created in one transaction, which holds up all other writes.
const (
	MaxBatchAccounts = 300
	maxBatchBytes    = 64 << 10
)

// An AccountBatch is the result of creating several accounts. If it has Mistakes, none was created.
type AccountBatch struct {
	Created  []Credentials `json:"created,omitempty"`
	Mistakes []string      `json:"mistakes,omitempty"` // each starts with its line, or with "Limits"
}

// createAccounts answers POST /accounts with the parameters list, which has a name on each line, and limits, which has
// the words that eucad account limit takes. It creates all of the accounts or none.
func (s *Server) createAccounts(r *http.Request) (out AccountBatch, err error) {
	list := r.URL.Query().Get("list")
	lines := parseAccountList(list)
	switch {
	case len(lines) == 0:
		return out, cloud.Faultf("InvalidParameterValue", "The list has no names.")
	case len(lines) > MaxBatchAccounts || len(list) > maxBatchBytes:
		return out, cloud.Faultf("InvalidParameterValue", "The list is too long. Create at most %d accounts at a time.",
			MaxBatchAccounts)
	}
	var limits cloud.Limits
	err = s.DB.Read(r.Context(), func(rx store.Rx) (err error) {
		out.Mistakes, err = checkAccountList(r.Context(), rx, lines)
		for _, word := range limitWords(r.URL.Query().Get("limits")) {
			if err := limits.ChangeAmong(rx.Quotas(), word); err != nil {
				out.Mistakes = append(out.Mistakes, "Limits: "+errorOf(err).Message)
			}
		}
		return err
	})
	if err != nil || out.Mistakes != nil {
		return out, err
	}
	ctx := audited(r, "CreateAccounts")
	err = s.DB.Write(ctx, func(tx store.Tx) error {
		out.Created = make([]Credentials, len(lines))
		for i, l := range lines {
			a, _, _, err := AddAccount(ctx, tx, l.name, s.Zones())
			if err != nil {
				return err
			}
			a.Limits = limits
			if err := store.Accounts.Put(ctx, tx, a); err != nil {
				return err
			}
			if out.Created[i], err = s.credentialsOf(ctx, tx.Rx, a); err != nil {
				return err
			}
		}
		return tx.Audit(ctx)
	})
	if err == nil {
		auditEach(r, out.Created)
	}
	return out, err
}

// auditEach adds the records that each account would have got if it had been created alone.
func auditEach(r *http.Request, created []Credentials) {
	t, limits := trailingOf(r), strings.Join(limitWords(r.URL.Query().Get("limits")), ",")
	for _, c := range created {
		t.parts = append(t.parts, part{"CreateAccount", c.Account, map[string]string{"name": c.Name}})
		if limits != "" {
			t.parts = append(t.parts, part{"SetLimits", c.Account, map[string]string{"name": c.Name, "set": limits}})
		}
	}
}

type accountLine struct {
	number int
	name   string
}

// parseAccountList returns the lines that are not blank. It drops what editors and spreadsheets put around a name:
// a byte order mark, blanks, quotes, and the separators of empty cells.
func parseAccountList(list string) (lines []accountLine) {
	list = strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(list)
	for i, line := range strings.Split(list, "\n") {
		name := strings.TrimFunc(line, func(c rune) bool {
			return unicode.IsSpace(c) || unicode.Is(unicode.Cf, c) || strings.ContainsRune(`",;`, c)
		})
		if name != "" {
			lines = append(lines, accountLine{i + 1, name})
		}
	}
	return lines
}

func checkAccountList(ctx context.Context, rx store.Rx, lines []accountLine) (mistakes []string, _ error) {
	first := map[string]int{}
	for _, l := range lines {
		note := func(format string, args ...any) {
			mistakes = append(mistakes, fmt.Sprintf("Line %d: ", l.number)+fmt.Sprintf(format, args...))
		}
		switch err := checkAccountName(l.name); {
		case strings.ContainsAny(l.name, "\t,;"):
			note("%q has several columns. Put one name on each line.", cloud.Clip(l.name))
		case err != nil:
			note("%s", errorOf(err).Message)
		case first[l.name] > 0:
			note("%s is already on line %d.", l.name, first[l.name])
		default:
			first[l.name] = l.number
			_, taken, err := rx.AccountByName(ctx, l.name)
			if err != nil {
				return nil, err
			}
			if taken {
				note("The account %s already exists.", l.name)
			}
		}
	}
	return mistakes, nil
}

// limitWords splits limits at blanks, except beside an equals sign.
// The backslashes of a copied shell command count as blanks.
func limitWords(text string) []string {
	text = strings.Join(strings.Fields(strings.ReplaceAll(text, `\`, " ")), " ")
	return strings.Fields(strings.ReplaceAll(strings.ReplaceAll(text, " =", "="), "= ", "="))
}
