package backup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"eucad/store/base/file"
	"eucad/store/base/textfile"
)

// KeyFile is lost with the directory that backups protect, so it has two further homes. eucad keeps a spare copy beside
// the state directory, which outlasts that directory. Only the operator can make one that outlasts the host.

// confirmedFile has the public half of the key of which the operator has shown a copy.
const confirmedFile = "backup.key.confirmed"

// KeyAdvice tells an operator how to make and confirm a copy of the key.
const KeyAdvice = "store the output of eucad backup key away from this host and the backups, and confirm that copy " +
	"with eucad backup key --confirm FILE"

// spareKeyDir has a file for each cloud that a state directory has held.
func spareKeyDir(dir string) string {
	abs, _ := filepath.Abs(dir) // without a working directory, dir itself is unusable
	return abs + "-backup-keys"
}

// KeepSpareKey copies the key of the front end in dir to a place outside dir, and returns that. It returns "" if there
// is no key.
func KeepSpareKey(dir string) (string, error) {
	text, err := os.ReadFile(filepath.Join(dir, KeyFile))
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	name := filepath.Join(spareKeyDir(dir), shortHash(string(text))+".key")
	if err == nil {
		err = makeDirs(filepath.Dir(name))
	}
	if err == nil {
		_, err = file.Make(name, text)
	}
	if err != nil {
		return "", fmt.Errorf("keep a spare copy of %s: %w", KeyFile, err)
	}
	return name, nil
}

// keyFileFor returns the first of dir's own and spare keys that opens the backup at a location, or "".
func keyFileFor(ctx context.Context, dir, at string) string {
	spare, _ := begunBy(spareKeyDir(dir), "") // the operator can still pass a key
	if len(spare) == 0 {
		return ""
	}
	for _, name := range append([]string{filepath.Join(dir, KeyFile)}, spare...) {
		if opens(ctx, name, at) {
			return name
		}
	}
	return ""
}

func opens(ctx context.Context, keyFile, at string) bool {
	key, err := readKey(keyFile, false)
	if err != nil {
		return false
	}
	r, err := Open(ctx, at)
	if err != nil {
		return false
	}
	defer r.Close()
	_, err = decrypt(r, key)
	return err == nil
}

// keyFileForTarget is keyFileFor the newest backup in a target that has one.
func keyFileForTarget(ctx context.Context, dir, place string) string {
	t, err := openTarget(place)
	if err != nil {
		return ""
	}
	var names []string
	_ = t.walk(ctx, "", func(name string, _ int64, _ time.Time) { // the caller lists the target too
		if strings.HasSuffix(name, suffix) {
			names = append(names, name)
		}
	})
	slices.Sort(names)
	for _, name := range slices.Backward(names) {
		if keyFile := keyFileFor(ctx, dir, join(place, name)); keyFile != "" {
			return keyFile
		}
	}
	return ""
}

// Key returns the backup key of the front end in dir, which it creates on first use.
func Key(dir string) (string, error) {
	_, key, err := prepare(dir)
	if err != nil {
		return "", err
	}
	return key.String(), nil
}

// ConfirmKeyCopy records that the operator has a copy of the key of the front end in dir, if copied is one.
func ConfirmKeyCopy(dir string, copied textfile.File) error {
	_, key, err := prepare(dir)
	if err != nil {
		return err
	}
	own, _ := begunBy(spareKeyDir(dir), "") // there may be none
	if slices.ContainsFunc(append(own, filepath.Join(dir, KeyFile)), func(name string) bool {
		return sameFile(name, copied.Name)
	}) {
		return fmt.Errorf("%s is eucad's own file, which is lost with this host; %s", copied.Name, KeyAdvice)
	}
	shown, err := parseKey(copied)
	if err != nil {
		return err
	}
	if shown.String() != key.String() {
		return fmt.Errorf("%s is not this cloud's backup key; %s", copied.Name, KeyAdvice)
	}
	return file.Write(filepath.Join(dir, confirmedFile), []byte(key.Recipient().String()))
}

// KeyCopyConfirmed reports whether ConfirmKeyCopy has succeeded for the present key of the front end in dir.
func KeyCopyConfirmed(dir string) bool {
	key, err1 := findKey(dir, "")
	confirmed, err2 := os.ReadFile(filepath.Join(dir, confirmedFile))
	return err1 == nil && err2 == nil && string(confirmed) == key.Recipient().String()
}

func sameFile(a, b string) bool {
	first, err1 := os.Stat(a)
	second, err2 := os.Stat(b)
	return err1 == nil && err2 == nil && os.SameFile(first, second)
}
