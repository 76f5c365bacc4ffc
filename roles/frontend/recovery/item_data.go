package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"eucad/store"
	"eucad/store/backup/item"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/module/rds"
	"eucad/store/object"
	"eucad/store/traffic"
)

// copyDisks copies the blocks of snapshots, unless a volume has kept them or an earlier attempt has copied them.
func (j *job) copyDisks(ctx context.Context) error {
	present, err := j.Objects.Disks().List(ctx)
	if err != nil {
		return err
	}
	for _, id := range j.Content.Disks {
		if present[id].Whole {
			continue
		}
		if err = j.copyDisk(ctx, id); object.Lost(err) {
			j.lose(id)
			err = j.Objects.DiscardImport(ctx)
		}
		if err != nil {
			return fmt.Errorf("copy %s: %w", id, err)
		}
	}
	return nil
}

func (j *job) copyDisk(ctx context.Context, id string) error {
	err := j.DB.Write(ctx, func(tx store.Tx) error {
		if _, exists, err := ec2.Snapshots.Find(ctx, tx, id); exists || err != nil {
			return err
		}
		return ec2.DiscardSnapshot(ctx, tx, id) // so the copy is collected if its row never follows
	})
	if err == nil {
		err = j.Objects.Disks().Delete(ctx, id) // finishes an interrupted deletion
	}
	if err != nil {
		return err
	}
	return j.Objects.Disks().Import(ctx, j.from.objects, id, id)
}

// lose marks what needs a disk or an image file as failed, so that it is never taken for empty.
func (j *job) lose(content string) {
	const why = "the backup lacks its data"
	for _, s := range store.RevivedRows[*cloud.Snapshot](j.Revival) {
		if s.Content() == content {
			s.State, s.Why = cloud.SnapshotError, why
			j.miss("the backup lacks the data of %s", s.ID)
		}
	}
	for _, s := range store.RevivedRows[*rds.Snapshot](j.Revival) {
		if s.Disk == content {
			s.Failure = why
		}
	}
	for _, v := range j.Volumes {
		if v.Snapshot.ID == content {
			v.Snapshot.State = cloud.SnapshotError
			j.miss("the backup lacks the data of %s", content)
		}
	}
	for _, m := range store.RevivedRows[*cloud.Image](j.Revival) {
		if m.Hash == content {
			m.State, m.Why = cloud.ImageFailed, why
			j.miss("the backup lacks the data of %s", m.ID)
		}
	}
}

func (j *job) copyImages(ctx context.Context) error {
	for _, hash := range j.Content.Images {
		path, err := j.from.imageFile(ctx, hash)
		if object.Lost(err) || errors.Is(err, os.ErrNotExist) {
			j.lose(hash)
			continue
		}
		if err == nil {
			err = j.AddImageFile(ctx, path)
		}
		if err != nil {
			return fmt.Errorf("copy the image file %s: %w", hash, err)
		}
	}
	return nil
}

// imageFile returns the path of an image. A cloud in PostgreSQL has its images among its objects.
func (s source) imageFile(ctx context.Context, hash string) (string, error) {
	dir := filepath.Join(s.dir, "images")
	files, err := os.ReadDir(dir)
	if err != nil {
		return "", err
	}
	if n := slices.IndexFunc(files, func(f os.DirEntry) bool { return strings.HasPrefix(f.Name(), hash+".") }); n >= 0 {
		return filepath.Join(dir, files[n].Name()), nil
	}
	image, found, err := s.objects.Images().Find(ctx, hash)
	if !found {
		return "", cmp.Or(err, os.ErrNotExist)
	}
	f, err := os.Create(filepath.Join(dir, image.File))
	if err != nil {
		return "", err
	}
	return f.Name(), errors.Join(s.objects.Images().Get(ctx, image, f), f.Close())
}

func (j *job) copyFiles(ctx context.Context) error {
	for folder, names := range j.Files {
		for _, name := range names {
			err := j.Objects.Folder(folder).Copy(ctx, name, j.from.objects.Folder(folder), name)
			if object.IsLost(err) {
				j.miss("the backup lacks the file %s/%s", folder, name)
			} else if err != nil {
				return fmt.Errorf("copy the file %s/%s: %w", folder, name, err)
			}
		}
	}
	return nil
}

func (j *job) copyTraffic(ctx context.Context) error {
	for _, t := range j.Traffic {
		to := j.Databases[slices.IndexFunc(j.Databases, func(db *traffic.DB) bool { return db.Name == t.Name })]
		if err := j.copySelections(ctx, t, to); err != nil {
			return fmt.Errorf("copy into %s: %w", t.Name.Title(), err)
		}
	}
	return nil
}

func (j *job) copySelections(ctx context.Context, t item.Traffic, to *traffic.DB) error {
	from := t.OpenCopy(j.from.dir)
	defer from.Close()
	for _, s := range t.Selections {
		if err := to.Import(ctx, from, s); err != nil {
			return err
		}
	}
	lost, err := item.RefillChunks(ctx, to, j.from.objects, t.Chunks)
	if lost > 0 {
		j.miss("the backup lacks %d chunks of older data in %s", lost, t.Name.Title())
	}
	return err
}
