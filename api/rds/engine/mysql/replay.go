package mysql

import (
	"bytes"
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

// replayChannel gets the archived files as its relay log. Unlike the default channel, it reads its index only when it
// is created.
const (
	replayChannel = "replay"
	replayLog     = relayLog + "-" + replayChannel
)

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
	if err := s.writeRelayLog(dir, files); err != nil {
		return err
	}
	const channel = " FOR CHANNEL '" + replayChannel + "'"
	err := s.admin.exec(ctx, "CHANGE REPLICATION SOURCE TO SOURCE_HOST = 'archive.invalid', "+
		"RELAY_LOG_FILE = './"+replayLog+".000001', RELAY_LOG_POS = 4"+channel, "START REPLICA SQL_THREAD"+channel)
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

// writeRelayLog makes two of its files for each archived one, which stays for another attempt.
func (s *server) writeRelayLog(dir string, files []engine.LogFile) error {
	leftovers, _ := filepath.Glob(s.data(replayLog + ".*")) // the pattern is valid
	for _, name := range leftovers {
		if err := os.Remove(name); err != nil {
			return err
		}
	}
	var index []string
	next := func() string {
		index = append(index, fmt.Sprintf("./%s.%06d", replayLog, len(index)+1))
		return s.data(index[len(index)-1])
	}
	add := func(file engine.LogFile, whole bool) error {
		f, err := os.Open(filepath.Join(dir, file.Name))
		if err != nil {
			return err
		}
		defer f.Close()
		before, err := announcement(file.Name, f)
		if err != nil {
			return err
		}
		if err := s.host.WriteFile(next(), bytes.NewReader(before)); err != nil {
			return err
		}
		name := next()
		if whole && os.Link(f.Name(), name) == nil {
			return os.Chown(name, s.host.UID, s.host.GID)
		}
		return s.host.WriteFile(name, io.NewSectionReader(f, 0, file.Size))
	}
	for i, file := range files {
		if err := add(file, i < len(files)-1); err != nil {
			return err
		}
	}
	return s.host.WriteFile(s.data(replayLog+".index"), strings.NewReader(strings.Join(index, "\n")+"\n"))
}
