package upgrade

import (
	"context"
	"fmt"
	"regexp"
	"strings"

	"eucad/api/admin"
	"eucad/roles/config"
	"eucad/store/cloud"
	"eucad/store/cloud/charge"
	"eucad/store/module/ec2"
	"eucad/store/sql/sqldb"
)

func globalNames(_ context.Context, h host) ([]admin.Finding, error) {
	if config.StoredRegion(h.Dir) != "us-east-1" {
		return nil, nil
	}
	vpcs, err := rows[struct {
		ID       string
		AWSNames cloud.AWSNames
	}](h, `SELECT body FROM vpc`)
	var ids []string
	for _, v := range vpcs {
		if v.AWSNames.Scope == cloud.AWSNamesRegional {
			ids = append(ids, v.ID)
		}
	}
	return note("s3.amazonaws.com and AWS's other global names will lead to this cloud in", ids,
		"owners list the names that must stay at Amazon in the VPC's tag eucad:aws-names-except"), err
}

func sessionKeys(_ context.Context, h host) ([]admin.Finding, error) {
	versions, err := rows[struct{ AccountID, Name, Source string }](h,
		`SELECT body FROM ssm_document_version WHERE body LIKE '%kmsKeyId%'`)
	hasKey := regexp.MustCompile(`kmsKeyId["']?[ \t]*:[ \t]*["']?[\w{]`)
	var names []string
	for _, v := range versions {
		if hasKey.MatchString(v.Source) {
			names = append(names, fmt.Sprintf("%s of account %s", v.Name, v.AccountID))
		}
	}
	return note("sessions will not start with these documents, which have a kmsKeyId", names,
		"their owners remove that input"), err
}

func accountSettings(_ context.Context, h host) ([]admin.Finding, error) {
	accounts, err := rows[cloud.Account](h, `SELECT body FROM account`)
	var limited, revoked []string
	for _, a := range accounts {
		for kind := range a.Limits.Set {
			if !a.Limits.Unlimited && (strings.HasSuffix(kind, "-gib") || strings.HasSuffix(kind, "-bytes")) {
				limited = append(limited, a.Name)
			}
		}
		if a.SessionEpoch != "" {
			revoked = append(revoked, a.Name)
		}
	}
	return append(
		note("storage quotas at or below the default will stop exempting these accounts from their share of a disk",
			limited, "to exempt one, run after the upgrade: eucad account limit NAME disk-share=unlimited"),
		note("older background work may have outlasted the revoked sessions of", revoked,
			"run after the upgrade: eucad account revoke-sessions NAME")...), err
}

func metadataTokens(_ context.Context, h host) ([]admin.Finding, error) {
	images, err := rows[cloud.Image](h, `SELECT body FROM image WHERE body LIKE '%"Origin"%'`)
	var ids []string
	for _, m := range images {
		if m.ImdsSupport == "" && ec2.VendorRequiresIMDSv2(&m) {
			ids = append(ids, m.ID)
		}
	}
	return note("new instances of these images will require IMDSv2", ids,
		"programs that read metadata without a token need a launch with HttpTokens=optional"), err
}

func stackVolumes(_ context.Context, h host) ([]admin.Finding, error) {
	attachments, err := rows[struct{ StackID string }](h,
		`SELECT body FROM cloudformation_resource WHERE body LIKE '%"AWS::EC2::VolumeAttachment"%'`)
	var ids []string
	for _, a := range attachments {
		ids = append(ids, a.StackID)
	}
	return note("these stacks will shut a guest down before they detach its volume", ids,
		"their owners mount such volumes with nofail"), err
}

func nodeLocalVolumes(_ context.Context, h host) ([]admin.Finding, error) {
	volumes, err := rows[cloud.Volume](h, `SELECT body FROM volume WHERE body LIKE '%"Node":"_%'`)
	var ids []string
	for _, v := range volumes {
		if v.Node != "" && v.Type != cloud.InstanceStore {
			ids = append(ids, v.ID)
		}
	}
	return note("these node-local volumes will move to their zone's pool when they are not in use", ids,
		"check that the pool has space for them"), err
}

func plaintext(_ context.Context, h host) ([]admin.Finding, error) {
	var some bool
	if h.store == nil {
		return nil, nil
	}
	err := h.store.Row(`SELECT EXISTS (SELECT 1 FROM launch_template_version) OR EXISTS (SELECT 1 FROM logs_group)`).
		Scan(&some)
	return noteIf(some, "the first start will encrypt launch templates and log events, and rewrite their databases",
		"keep free space of their size; once you will not roll back, delete the plaintext copies *.before-*"), err
}

// largeStore compares the whole store with one account's limit, because counting each account would read all of it.
func largeStore(_ context.Context, h host) ([]admin.Finding, error) {
	if h.store == nil {
		return nil, nil
	}
	query, disk := `SELECT page_count * page_size FROM pragma_page_count, pragma_page_size`, charge.DiskSize(h.Dir)
	if h.store.Dialect() == sqldb.PostgreSQL {
		query, disk = `SELECT pg_database_size(current_database())`, charge.Unlimited
	}
	var size int64
	err := h.store.Row(query).Scan(&size)
	limit := charge.TermsOf("", new(cloud.Limits), disk, disk).Rows
	return noteIf(size > limit.Bytes,
		fmt.Sprintf("the store has %d MiB, and an account with over %d MiB of records will be unable to add more",
			size>>20, limit.Bytes>>20),
		"after the upgrade, eucad account limit NAME shows an account's use, and raises "+limit.Quota), err
}
