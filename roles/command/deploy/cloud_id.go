package deploy

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"eucad/roles/config"
	"eucad/store/backup"
	"eucad/store/backup/identity"
	"eucad/store/base/clock"
	"eucad/store/base/file"
)

// An unmounted state directory looks like a new host's. Only something outside it can tell the difference, so the
// service's settings name the cloud that it holds.
const (
	cloudFile  = "/etc/eucad/cloud-id" // ID DIRECTORY
	mountsFile = "/etc/systemd/system/eucad.service.d/state-directory.conf"

	newCloudPoll = 100 * time.Millisecond
)

func cloudIn(dir string) string { return identity.Cloud(filepath.Join(dir, backup.StoreFile)) }

// recordedCloud returns the ID that cloudFile has for the service's state directory, or "".
func recordedCloud(conf Conf) (string, error) {
	text, err := os.ReadFile(cloudFile)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	if id, dir, _ := strings.Cut(strings.TrimSpace(string(text)), " "); dir == filepath.Clean(conf.StateDir()) {
		return id, nil
	}
	return "", err
}

// CheckCloud refuses to run the service's front end in a directory that lacks its cloud. One that joins others gets
// the cloud from them.
func CheckCloud(c config.Config) error {
	conf, ok := serviceConf(c.Dir)
	if !ok {
		return nil
	}
	want, err := recordedCloud(conf)
	if found := cloudIn(c.Dir); err != nil || want == "" || found == want || found == "" && c.Join != "" {
		return err
	}
	return fmt.Errorf("%s does not hold this host's cloud, %s; mount its disk, or restore a backup with eucad restore; "+
		"to give that cloud up and start with the directory as it is, delete %s", c.Dir, want, cloudFile)
}

// RecordCloud makes the cloud in dir the one that CheckCloud expects, if dir is the service's and has one.
func RecordCloud(dir string) error {
	conf, ok := serviceConf(dir)
	id := cloudIn(dir)
	if !ok || id == "" {
		return nil
	}
	if recorded, _ := recordedCloud(conf); recorded == id { // the write replaces an unreadable file
		return nil
	}
	return file.Write(cloudFile, []byte(id+" "+filepath.Clean(conf.StateDir())+"\n"))
}

// RecordCloudOnceCreated is RecordCloud for a front end that is starting, perhaps for the first time.
func RecordCloudOnceCreated(ctx context.Context, dir string) {
	if _, ok := serviceConf(dir); !ok {
		return
	}
	for cloudIn(dir) == "" && clock.Sleep(ctx, clock.System, newCloudPoll) {
	}
	if err := RecordCloud(dir); err != nil {
		slog.Warn("cannot record the cloud's ID, so an unmounted state directory would pass for a new one", "err", err)
	}
}

// ForgetCloud lets the service create a new cloud in dir.
func ForgetCloud(dir string) error {
	if _, ok := serviceConf(dir); !ok {
		return nil
	}
	return os.RemoveAll(cloudFile)
}

// requireMounts makes the service wait for the file system of its state directory. The unit names the default one.
func (c Conf) requireMounts(ctx context.Context) error {
	var want string
	if dir := filepath.Clean(c.StateDir()); dir != config.Default().Dir {
		want = "[Unit]\nRequiresMountsFor=" + strconv.Quote(strings.ReplaceAll(dir, "%", "%%")) + "\n"
	}
	if was, _ := os.ReadFile(mountsFile); string(was) == want { // there may be none
		return nil
	}
	err := os.RemoveAll(mountsFile)
	if want != "" {
		err = errors.Join(file.MakeDir(filepath.Dir(mountsFile), 0o755), file.Write(mountsFile, []byte(want)),
			os.Chmod(mountsFile, 0o644))
	}
	if _, noSystemd := os.Stat("/run/systemd/system"); err != nil || noSystemd != nil {
		return err
	}
	if out, err := exec.CommandContext(ctx, "systemctl", "daemon-reload").CombinedOutput(); err != nil {
		return fmt.Errorf("systemctl daemon-reload: %w: %s", err, out)
	}
	return nil
}
