package command

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/urfave/cli/v3"

	"eucad/roles/command/deploy"
	"eucad/roles/config"
	"eucad/store/backup"
)

// noBackups is the --full-backup-to of an operator who has decided against scheduled backups.
const noBackups = "none"

func checkScheduledTarget(to string) error {
	if to != "" && !filepath.IsAbs(to) && !strings.HasPrefix(to, "s3://") {
		return fmt.Errorf("--full-backup-to must be an absolute path, s3://BUCKET/PREFIX or none, not %q", to)
	}
	return nil
}

// readFullBackup reads the schedule of full backups.
func readFullBackup(c *cli.Command, s *config.FullBackup) error {
	*s = config.FullBackup{To: c.String("full-backup-to"), Every: c.Duration("full-backup-every"),
		Keep: c.String("full-backup-keep"), Tenants: c.Bool("tenant-restores"), Settings: deploy.SettingsOf(c.String("dir"))}
	if s.To == noBackups {
		s.To = ""
	}
	if err := checkScheduledTarget(s.To); err != nil {
		return err
	}
	if s.Every <= 0 {
		return fmt.Errorf("--full-backup-every must be a duration such as 24h, not %s", s.Every)
	}
	if _, err := backup.ParsePolicy(s.Keep); err != nil {
		return fmt.Errorf("--full-backup-keep: %w", err)
	}
	return nil
}
