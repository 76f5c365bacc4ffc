package mysql

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"eucad/api/rds/engine"
)

const (
	binaryLog = "binlog"

	// A replica that restarts may fetch again what it had not applied, and after a failover others may be behind it. So
	// servers keep this many files more than is provably needed.
	spareFiles = 2
)

// logFileSize is small enough to keep LogLimit.
func logFileSize(s engine.Settings) int64 {
	const largest = 32 << 20
	if s.LogLimit == 0 {
		return largest
	}
	return min(max(s.LogLimit/8, 64<<10), largest)
}

// LogDir implements engine.Engine.
func (e *Engine) LogDir() string { return e.data("") }

// readIndex returns the files of the binary or the relay log, oldest first.
func (e *Engine) readIndex(log string) ([]string, error) {
	text, err := os.ReadFile(e.data(log + ".index"))
	names := strings.Fields(string(text))
	for i, name := range names {
		names[i] = filepath.Base(name)
	}
	return names, err
}

// openLog follows no link out of the directory, which the engine's user can write.
func (e *Engine) openLog(name string) (*os.File, error) {
	root, err := os.OpenRoot(e.LogDir())
	if err != nil {
		return nil, err
	}
	defer root.Close()
	return root.OpenFile(name, os.O_RDWR, 0)
}

// binaryLogs returns at least one file. It does not ask the server, which cannot answer while a rotation waits for the
// standby.
func (e *Engine) binaryLogs(ctx context.Context) (files []engine.LogFile, _ error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	err := poll(ctx, func() (bool, error) {
		names, err := e.readIndex(binaryLog)
		files = nil
		for _, name := range names {
			var info fs.FileInfo
			if info, err = os.Stat(e.data(name)); err != nil {
				break
			}
			files = append(files, engine.LogFile{Name: name, Size: info.Size()})
		}
		if errors.Is(err, fs.ErrNotExist) { // the server is replacing the index
			return false, nil
		}
		return len(files) > 0, err
	})
	return files, err
}

// LogFiles implements engine.Engine. The last file ends with a whole transaction, because recovery removes a partial
// one. Only the byte at offset 21 of a file changes, with the flag that it is in use.
func (e *Engine) LogFiles(ctx context.Context) ([]engine.LogFile, error) {
	s, err := e.running()
	if err != nil {
		return nil, err
	}
	defer s.wakeUp()
	files, err := e.binaryLogs(ctx)
	if err != nil {
		return nil, err
	}
	last := &files[len(files)-1]
	s.mu.Lock()
	known := s.logEnd
	s.mu.Unlock()
	if known == *last {
		return files, nil
	}
	if known.Name != last.Name {
		known.Size = 0
	}
	f, err := e.openLog(last.Name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	last.Size, err = scan(f, known.Size, last.Size, func(transaction) bool { return true })
	if err = errors.Join(err, f.Sync()); err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.logEnd = *last
	return files, nil
}

// Release implements engine.Engine. The files go shortly after it returns.
func (e *Engine) Release(_ context.Context, upTo engine.LogFile) error {
	s, err := e.running()
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.released = upTo.Name
	s.wakeUp()
	return nil
}

// purge deletes the files that nobody needs, and those beyond the limit.
func (s *server) purge(ctx context.Context) error {
	files, err := s.binaryLogs(ctx)
	if len(files) < 2 {
		return err
	}
	s.mu.Lock()
	want, released, replica := s.settings, s.released, s.record.Replica
	s.mu.Unlock()
	keep := len(files) - 1 // the first that stays
	if want.Archive && !replica {
		keep = max(slices.IndexFunc(files, func(f engine.LogFile) bool { return f.Name == released }), 0)
	}
	readers := slices.Clone(want.Replicas)
	if want.Standby != "" {
		readers = append(readers, want.Standby)
	}
	if replica || len(readers) > 0 {
		keep = min(keep, max(len(files)-1-spareFiles, 0))
	}
	if keep > 0 && !replica && len(readers) > 0 {
		if reading, err := s.allReading(ctx, readers); err != nil {
			return err
		} else if !reading {
			keep = 0
		}
	}
	var size int64
	for i := len(files) - 1; i > keep && want.LogLimit > 0; i-- {
		if size += files[i].Size; size >= want.LogLimit {
			return s.purgeByForce(ctx, files[:i+1])
		}
	}
	if keep == 0 {
		return nil
	}
	return s.purgeTo(ctx, files[keep].Name)
}

const dumpThreads = "FROM information_schema.processlist WHERE command LIKE 'Binlog Dump%'"

// allReading reports whether the replicas are reading the log. The server then keeps the files from their positions on.
func (s *server) allReading(ctx context.Context, replicas []string) (bool, error) {
	connected, err := connectedReplicas(ctx, s.writer)
	if err != nil || slices.ContainsFunc(replicas, func(name string) bool { return !slices.Contains(connected, name) }) {
		return false, err
	}
	threads, err := s.writer.value(ctx, "COUNT(*)", dumpThreads) // a replica registers before it reads
	return threads == strconv.Itoa(len(connected)), err
}

func (s *server) purgeTo(ctx context.Context, name string) error {
	return s.writer.exec(ctx, "PURGE BINARY LOGS TO "+quote(name))
}

// purgeByForce deletes all but the last of some files, also if a replica is stuck in one. Other replicas reconnect.
func (s *server) purgeByForce(ctx context.Context, files []engine.LogFile) error {
	if err := s.purgeTo(ctx, files[len(files)-1].Name); err != nil {
		return err
	}
	if _, err := os.Stat(s.data(files[len(files)-2].Name)); err != nil {
		return nil
	}
	// Those that have sent everything are in the last file.
	threads, err := s.writer.query(ctx, "SELECT id AS thread "+dumpThreads+" AND state NOT LIKE '%has sent all binlog%'")
	for _, r := range threads {
		if err := s.writer.exec(ctx, "KILL "+r["thread"]); err != nil && errorNumber(err) != errUnknownThread {
			return err
		}
	}
	if err != nil {
		return err
	}
	return s.purgeTo(ctx, files[len(files)-1].Name)
}
