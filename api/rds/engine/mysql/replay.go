package mysql

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"eucad/api/rds/engine"
)

// replayChannel gets the archived files as its relay log. Unlike the default channel, it reads its index only when it is
// created.
const replayChannel = "replay"

// Replay implements engine.Engine. It leaves the engine stopped.
func (e *Engine) Replay(ctx context.Context, want engine.Settings, dir string, until time.Time) error {
	files, last, err := filesUntil(dir, until)
	if len(files) == 0 {
		return err
	}
	// Without a binary log of what it applies, InnoDB alone records the GTIDs, together with the data. So no commit needs
	// a flush: a power failure loses the last transactions, which the next attempt applies again.
	s, err := e.launch(ctx, want, map[string]string{"log_replica_updates": "0", "innodb_flush_log_at_trx_commit": "0",
		"skip_networking": "1", "replica_parallel_workers": strconv.Itoa(min(max(2*want.CPUs, 2), 16))})
	if err != nil {
		return err
	}
	defer s.close()
	defer e.Kill()
	if err := s.applyFiles(ctx, dir, files, last); err != nil {
		return fmt.Errorf("replay the binary log: %w", err)
	}
	return s.stop(ctx)
}

// filesUntil returns the parts of files that end with the last whole transaction up to a time, and that transaction.
func filesUntil(dir string, until time.Time) (files []engine.LogFile, last transaction, _ error) {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, last, err
	}
	for _, entry := range entries {
		info, err := entry.Info()
		if err != nil {
			return nil, last, err
		}
		if strings.HasPrefix(entry.Name(), binaryLog+".") {
			files = append(files, engine.LogFile{Name: entry.Name(), Size: info.Size()})
		}
	}
	slices.SortStableFunc(files, func(a, b engine.LogFile) int { return cmp.Compare(len(a.Name), len(b.Name)) })
	for ; len(files) > 0; files = files[:len(files)-1] {
		file := &files[len(files)-1]
		f, err := os.Open(filepath.Join(dir, file.Name))
		if err != nil {
			return nil, last, err
		}
		file.Size, err = scan(f, 0, file.Size, func(t transaction) bool {
			if !t.committed.After(until) {
				last = t
			}
			return last == t
		})
		if err = errors.Join(err, f.Close()); err != nil {
			return nil, last, fmt.Errorf("read %s: %w", file.Name, err)
		}
		if last.size > 0 {
			break
		}
	}
	return files, last, nil
}

func (s *server) applyFiles(ctx context.Context, dir string, files []engine.LogFile, last transaction) error {
	if err := s.dropRelayLog(ctx); err != nil { // of an interrupted attempt
		return err
	}
	const prefix = relayLog + "-" + replayChannel
	leftovers, _ := filepath.Glob(s.data(prefix + ".*")) // the pattern is valid
	for _, name := range leftovers {
		if err := os.Remove(name); err != nil {
			return err
		}
	}
	var index strings.Builder
	for i, file := range files {
		name := fmt.Sprintf("./%s.%06d", prefix, i+1)
		if err := s.place(s.data(name), filepath.Join(dir, file.Name), file.Size, i == len(files)-1); err != nil {
			return err
		}
		index.WriteString(name + "\n")
	}
	if err := s.host.WriteFile(s.data(prefix+".index"), strings.NewReader(index.String())); err != nil {
		return err
	}
	const channel = " FOR CHANNEL '" + replayChannel + "'"
	err := s.admin.exec(ctx, "CHANGE REPLICATION SOURCE TO SOURCE_HOST = 'archive.invalid', "+
		"RELAY_LOG_FILE = './"+prefix+".000001', RELAY_LOG_POS = 4"+channel, "START REPLICA SQL_THREAD"+channel)
	if err != nil {
		return err
	}
	// The applier skips what the snapshot has, and commits the rest in order.
	if err := s.awaitApplied(ctx, fmt.Sprintf("%s:%d", last.source, last.number)); err != nil {
		return err
	}
	missing, err := s.admin.value(ctx,
		fmt.Sprintf("GTID_SUBTRACT('%s:1-%d', @@gtid_executed)", last.source, last.number), "")
	if missing != "" {
		return fmt.Errorf("the archive lacks the transactions %s", missing)
	}
	if err != nil {
		return err
	}
	if err := s.dropRelayLog(ctx); err != nil {
		return err
	}
	// The shutdown's result is not known, so the commits are flushed here.
	return errors.Join(s.enableEvents(ctx), s.admin.exec(ctx, "FLUSH NO_WRITE_TO_BINLOG ENGINE LOGS"))
}

// place makes a file of the relay log from an archived one, which stays for another attempt.
func (s *server) place(to, from string, size int64, cut bool) error {
	if !cut && os.Link(from, to) == nil {
		return os.Chown(to, s.host.UID, s.host.GID)
	}
	f, err := os.Open(from)
	if err != nil {
		return err
	}
	defer f.Close()
	return s.host.WriteFile(to, io.LimitReader(f, size))
}
