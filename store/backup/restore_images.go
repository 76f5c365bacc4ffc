package backup

import (
	"context"
	"path/filepath"
	"slices"
	"strings"

	"eucad/store"
	"eucad/store/module/ec2"
)

// imageHashes returns the images whose content the restored cloud has: as a file in dir, or in the object index.
// That is the index staged in tmp, or else the one in current.
func imageHashes(dir, tmp, current string) (hashes []string, err error) {
	files, err := listImages(filepath.Join(dir, imagesDir))
	if err != nil {
		return nil, err
	}
	for _, m := range files {
		hashes = append(hashes, m.hash())
	}
	if there(Databases(tmp).Index) {
		current = tmp
	}
	if index, _ := openIndex(current); index != nil { // damage is reported after the store is restored
		defer index.Close()
		stored, _ := index.ImageHashes()
		hashes = append(hashes, stored...)
	}
	slices.Sort(hashes)
	return slices.Compact(hashes), nil
}

// missingImages returns those of a backup's images that imageHashes does not find.
func missingImages(listed []Image, dir, tmp, current string) (missing []Image, err error) {
	hashes, err := imageHashes(dir, tmp, current)
	for _, m := range listed {
		if _, found := slices.BinarySearch(hashes, m.hash()); !found {
			missing = append(missing, m)
		}
	}
	return missing, err
}

func (m Image) hash() string {
	hash, _, _ := strings.Cut(m.File, ".")
	return hash
}

// neededFiles leaves out the images that the store in tmp has deleted.
func neededFiles(ctx context.Context, tmp string, all []content) (needed []content, _ error) {
	err := store.Inspect(ctx, records(tmp).Store, func(rx store.Rx) (err error) {
		for _, c := range all {
			used := !strings.HasPrefix(c.Name, imagesDir+"/")
			if !used {
				if used, err = ec2.HashUsed(ctx, rx, c.sha256()); err != nil {
					return err
				}
			}
			if used {
				needed = append(needed, c)
			}
		}
		return nil
	})
	return needed, err
}
