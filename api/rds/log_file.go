package rds

import (
	"context"
	"log/slog"
	"slices"
	"strconv"
	"strings"

	"eucad/api/query"
	"eucad/api/rds/monitor"
	"eucad/api/rds/server/observe"
	"eucad/api/rds/wire"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/rds"
)

// defaultLines is how many DownloadDBLogFilePortion returns without NumberOfLines.
const defaultLines = 10_000

// openLogs returns an instance's text logs. They are on its volume, so its guest must run. A simulated one has none.
func (s *server) openLogs(ctx context.Context, name string) (i *monitor.Instance, _ []observe.File, _ error) {
	err := s.DB.Read(ctx, func(rx store.Rx) error {
		row, d, err := s.openRow(ctx, rx, s.refer(ctx, rds.TypeInstance, name))
		if err == nil {
			i = s.Monitor.Reach(d, d.Member(row.(*rds.Name).ResourceID))
		}
		return err
	})
	switch {
	case err != nil, i == nil && s.Guests.Simulated:
		return nil, nil, err
	case i == nil:
		return nil, nil, cloud.Faultf(notReady, "The DB instance is not running, so its logs cannot be read.")
	}
	files, err := i.Files(ctx)
	return i, files, explainGuest(ctx, err)
}

const notReady = "DBInstanceNotReady"

func explainGuest(ctx context.Context, err error) error {
	if err == nil {
		return nil
	}
	slog.Debug("a database's log cannot be read", "account", service.Account(ctx), "err", err)
	return cloud.Faultf(notReady, "The DB instance does not answer. Try again later.")
}

func (s *server) describeLogFiles(
	ctx context.Context, in *wire.DescribeDBLogFilesInput,
) (*wire.DescribeDBLogFilesOutput, error) {
	_, files, err := s.openLogs(ctx, *in.DBInstanceIdentifier)
	if err != nil {
		return nil, err
	}
	files = slices.DeleteFunc(files, func(f observe.File) bool {
		return !strings.Contains(f.Name, query.Val(in.FilenameContains)) || f.End-f.Start < query.Val(in.FileSize) ||
			f.Written.UnixMilli() < query.Val(in.FileLastWritten)
	})
	page, err := service.PageOf(ctx, files, func(f *observe.File) string { return f.Name })
	return &wire.DescribeDBLogFilesOutput{DescribeDBLogFiles: service.Convert(page,
		func(f *observe.File) wire.DescribeDBLogFilesDetails {
			return wire.DescribeDBLogFilesDetails{LogFileName: &f.Name, Size: new(f.End - f.Start),
				LastWritten: new(f.Written.UnixMilli())}
		})}, err
}

// downloadLogFile returns the last lines, or with a Marker those from that offset on.
func (s *server) downloadLogFile(
	ctx context.Context, in *wire.DownloadDBLogFilePortionInput,
) (*wire.DownloadDBLogFilePortionOutput, error) {
	i, files, err := s.openLogs(ctx, *in.DBInstanceIdentifier)
	if err != nil {
		return nil, err
	}
	read := observe.Read{Position: observe.Position{Name: *in.LogFileName}, Tail: in.Marker == nil,
		Lines: int(query.Val(in.NumberOfLines))}
	if !slices.ContainsFunc(files, func(f observe.File) bool { return f.Name == read.Name }) {
		return nil, cloud.Faultf("DBLogFileNotFoundFault", "DBLog File: %s, is not found on the DB instance",
			cloud.Clip(read.Name))
	}
	if read.Lines == 0 {
		read.Lines = defaultLines
	}
	if !read.Tail {
		read.Offset, err = strconv.ParseInt(*in.Marker, 10, 64)
	}
	if err != nil || read.Offset < 0 {
		return nil, invalid("The Marker must be 0, or one that this action has returned.")
	}
	p, err := i.Read(ctx, read)
	return &wire.DownloadDBLogFilePortionOutput{LogFileData: new(strings.ToValidUTF8(string(p.Data), "?")),
		Marker: new(strconv.FormatInt(p.Next, 10)), AdditionalDataPending: &p.More}, explainGuest(ctx, err)
}
