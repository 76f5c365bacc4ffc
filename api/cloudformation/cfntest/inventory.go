package cfntest

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"eucad/api/service/servicetest"
	"eucad/store"
	"eucad/store/schema"
)

// An Inventory has all that an account owns outside CloudFormation: JSON by kind and ID, such as "vpc vpc-0123".
// It is read from all tables of the store, so it covers a new service without a change.
type Inventory map[string]string

// unowned lists the tables of history and bookkeeping, whose rows outlive the resources that they describe.
const unowned = `account acm_authority autoscaling_activity autoscaling_refresh cloudwatch_action cloudwatch_history
	console_session dlm_backup elb_health elb_log_source events_schedule lambda_code lambda_counter outbox_entry
	rds_event route53_change route53_status`

// ended matches the rows of deleted resources, which services keep for a while.
var ended = regexp.MustCompile(`^(terminated|deleted|deleted_terminating|cancelled|cancelled_terminating|closed|` +
	`released|PendingDeletion)$`)

// awsManaged matches the keys and aliases that a service creates for an account on first use, and the snapshots that
// RDS takes at times of its own.
var awsManaged = regexp.MustCompile(`^kms_key .*"Service":"\w|^kms_alias .*alias/aws/|` +
	`^rds_snapshot .*"Purpose":"(automated|seed)"`)

// Inventory returns what the caller's account owns.
func (c *Cloud) Inventory(caller *servicetest.Client) Inventory {
	c.T.Helper()
	all := Inventory{}
	c.Must(c.Read(c.T.Context(), func(ctx context.Context, rx store.Rx) error {
		return all.readStore(ctx, rx, caller.Account)
	}))
	for _, name := range bucketName.FindAllStringSubmatch(caller.REST("s3", http.MethodGet, "/", "").OK().Body, -1) {
		if name[1] != "templates" {
			all["bucket "+name[1]] = bucketSettings(caller, name[1])
		}
	}
	return all
}

func (all Inventory) readStore(ctx context.Context, rx store.Rx, account string) error {
	gone := map[string]bool{}
	for _, noun := range store.Nouns(schema.Modules()...) {
		kind := string(noun.Kind)
		if strings.HasPrefix(kind, "cloudformation_") || slices.Contains(strings.Fields(unowned), kind) {
			continue
		}
		rows, err := rx.Column(ctx, `SELECT id || '`+separator+`' || body FROM `+kind+` WHERE account_id = ?`, account)
		if err != nil {
			return fmt.Errorf("read %s: %w", kind, err)
		}
		for _, row := range rows {
			id, body, _ := strings.Cut(row, separator)
			if gone[id] = hasEnded(body); !gone[id] && !awsManaged.MatchString(kind+" "+row) {
				all[kind+" "+id] = body
			}
		}
	}
	tags, err := rx.Tags(ctx, account, "")
	for _, t := range tags {
		if !gone[t.ResourceID] {
			all["tag "+t.ResourceID+" "+t.Key] = encode(map[string]string{t.Key: t.Value})
		}
	}
	return err
}

const separator = " => "

func hasEnded(body string) bool {
	var row struct{ State, Status, Deleted, Ended, Recycled any }
	json.Unmarshal([]byte(body), &row) // a row of another form has not ended
	deleted, _ := cmp.Or(row.Deleted, row.Ended).(string)
	at, _ := time.Parse(time.RFC3339, deleted)
	return ended.MatchString(fmt.Sprint(row.State)) || ended.MatchString(fmt.Sprint(row.Status)) || !at.IsZero() ||
		row.Recycled != nil
}

var bucketName = regexp.MustCompile(`<Name>([^<]+)</Name>`)

func bucketSettings(caller *servicetest.Client, name string) string {
	settings := map[string]string{}
	for setting := range strings.FieldsSeq("acl cors encryption lifecycle notification object-lock ownershipControls " +
		"policy publicAccessBlock tagging versioning website") {
		if r := caller.REST("s3", http.MethodGet, "/"+name+"?"+setting+"=", ""); r.Code() == "" {
			settings[setting] = r.Body
		}
	}
	return encode(settings)
}

func encode(m map[string]string) string {
	b, _ := json.Marshal(m) // strings cannot fail
	return string(b)
}

// Diff has a line for each resource that only one of two inventories has, or is "".
func (all Inventory) Diff(before Inventory) string {
	var lines []string
	for _, key := range slices.Sorted(maps.Keys(all)) {
		if _, had := before[key]; !had {
			lines = append(lines, fmt.Sprintf("added: %s %.300s", key, all[key]))
		}
	}
	for _, key := range slices.Sorted(maps.Keys(before)) {
		if _, has := all[key]; !has {
			lines = append(lines, "removed: "+key)
		}
	}
	return strings.Join(lines, "\n")
}

// Census counts the resources by kind, and the items of their lists by path, such as "security_group.Rules". Unlike
// IDs, it is the same in two runs of a template.
func (all Inventory) Census() map[string]int {
	census := map[string]int{}
	var count func(path string, v any)
	count = func(path string, v any) {
		switch v := v.(type) {
		case []any:
			for _, item := range v {
				census[path]++
				count(path, item)
			}
		case map[string]any:
			for name, member := range v {
				if !isFieldName(name) {
					name = "*"
				}
				count(path+"."+name, member)
			}
		}
	}
	for key, body := range all {
		kind, _, _ := strings.Cut(key, " ")
		var row any
		json.Unmarshal([]byte(body), &row) // a row of another form has no lists
		count(kind, []any{row})
	}
	return census
}

var isFieldName = regexp.MustCompile(`^[A-Z][A-Za-z0-9]*$`).MatchString

// ExpectInventory fails the test unless the root account has just the resources that it had before. It allows some
// minutes for those that services remove in the background.
func (c *Cloud) ExpectInventory(before Inventory) {
	c.T.Helper()
	for pause := time.Second; ; pause *= 4 {
		diff := c.Inventory(c.Root).Diff(before)
		if diff == "" {
			return
		}
		if pause > 5*time.Minute {
			c.T.Errorf("the account is not as it was:\n%s", diff)
			return
		}
		time.Sleep(pause)
	}
}
