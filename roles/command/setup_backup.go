package command

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/urfave/cli/v3"

	"eucad/roles/command/deploy"
	"eucad/roles/config"
	"eucad/store/backup"
	"eucad/store/base/textfile"
)

var targetVariable = deploy.Variable("full-backup-to")

// chooseBackupTarget asks the operator of a new cloud for a target, and checks one that differs from was. Further front
// ends repeat the settings of the first.
func chooseBackupTarget(
	ctx context.Context, c *cli.Command, cfg config.Config, was, conf deploy.Conf,
) (deploy.Conf, error) {
	if cfg.Join != "" || !isFrontEnd(cfg) {
		return conf, nil
	}
	if isNewFrontEnd(cfg, conf) && !conf.Has(targetVariable) {
		if !isInteractive(c) {
			warn(c, "warning: no backups will leave this host's disk; set --full-backup-to to a target, or to none")
			return conf, nil
		}
		fmt.Fprint(c.ErrWriter, "Where should daily backups go? Type a directory on another disk, "+
			"s3://BUCKET/PREFIX, or none: ")
		answer := readLine(ctx, c.Reader)
		if answer == "" {
			return "", errors.New("nothing was changed; answer with a target or none, or pass --full-backup-to")
		}
		conf = conf.With(targetVariable, answer)
	}
	to := conf.Get(targetVariable)
	if to == noBackups { // earlier releases know only the empty value
		return conf.With(targetVariable, ""), nil
	}
	if to == "" || to == was.Get(targetVariable) {
		return conf, nil
	}
	if err := checkScheduledTarget(to); err != nil {
		return "", err
	}
	if _, err := os.Stat(to); err != nil && filepath.IsAbs(to) {
		return "", fmt.Errorf("--full-backup-to: %w; mount or create the directory", err)
	}
	if !isInteractive(c) && !backup.KeyCopyConfirmed(conf.StateDir()) {
		return "", errors.New("--full-backup-to needs a copy of the backups' key; run the command on a terminal, or " +
			"run it without that option, " + backup.KeyAdvice + ", and then set the option")
	}
	return conf, nil
}

// askForKeyCopy has the operator copy the key of backups that conf has just scheduled.
func askForKeyCopy(ctx context.Context, c *cli.Command, was, conf deploy.Conf) error {
	to, dir := conf.Get(targetVariable), conf.StateDir()
	if to == "" || to == was.Get(targetVariable) || conf.Get(deploy.Variable("join")) != "" || !isInteractive(c) ||
		backup.Settled(dir) != nil || backup.KeyCopyConfirmed(dir) {
		return nil
	}
	key, err := backup.Key(dir)
	if err != nil {
		return err
	}
	fmt.Fprintf(c.ErrWriter, "\nOnly this key decrypts the backups:\n\n    %s\n\nStore it away from this host and "+
		"the backups, for example in a password manager.\nThen paste it from there: ", key)
	answer := textfile.File{Name: "the answer", Text: readLine(ctx, c.Reader)}
	if backup.ConfirmKeyCopy(dir, answer) != nil {
		return errors.New("the backups are scheduled, but that is not their key; " + backup.KeyAdvice)
	}
	return nil
}
