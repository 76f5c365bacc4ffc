package supervisor

import (
	"bytes"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kdomanski/iso9660"
)

func TestImage(t *testing.T) {
	t.Parallel()
	program := strings.Repeat("program", 700)
	var first, second bytes.Buffer
	synctest.Test(t, func(t *testing.T) {
		for _, w := range []io.Writer{&first, &second} {
			if err := Image(w, strings.NewReader(program)); err != nil {
				t.Fatal(err)
			}
			time.Sleep(400 * 25 * time.Hour)
		}
	})
	if !bytes.Equal(first.Bytes(), second.Bytes()) || first.Len()%blockSize != 0 {
		t.Fatalf("the images of %d and %d bytes differ, or end within a block", first.Len(), second.Len())
	}
	image, err := iso9660.OpenImage(bytes.NewReader(first.Bytes()))
	if err != nil {
		t.Fatal(err)
	}
	root, _ := image.RootDir()
	files, err := root.GetChildren()
	if err != nil || len(files) != 1 || files[0].Name() != "eucad" {
		t.Fatalf("files = %v, %v; want eucad", files, err)
	}
	if got, _ := io.ReadAll(files[0].Reader()); string(got) != program {
		t.Errorf("eucad has %d bytes that are not the program", len(got))
	}
}
