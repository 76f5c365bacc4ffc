package browser

import (
	"bytes"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
)

func TestUploadAndDownload(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.Root.REST("s3", "PUT", "/files", "").OK()
	const existing, page = "50%25 big+.bin", "page.html"
	s.Root.REST("s3", "PUT", "/files/a%0Ab/50%2525%20big%2B.bin", "old").OK()
	data := make([]byte, 6<<20)
	rand.NewChaCha8([32]byte{}).Read(data)
	files := map[string][]byte{existing: data, page: []byte("<script>alert(1)</script>")}
	from := t.TempDir()
	for name, content := range files {
		s.Must(os.WriteFile(filepath.Join(from, name), content, 0o600))
	}

	s.login(s.Root.Account)
	s.Open("/buckets/files")
	s.Follow(`"a\nb/"`)
	s.Follow("Upload")
	s.ChooseFiles("Files", filepath.Join(from, existing), filepath.Join(from, page))
	s.Press("Upload")
	s.Await("#upload-status", "Uploaded 1 of 2. 1 would replace an existing object.")
	s.Inspect("bucket-upload")
	s.Press("Replace " + existing)
	s.Await("#upload-status", "Uploaded 2 of 2.")
	s.Follow("Back to the folder")
	s.Fill("Search by start of name", "50%") // the form must keep the line end in the folder's name
	s.Until(`!document.querySelector("table").textContent.includes("page.html")`)
	s.Has("6 MiB")
	s.Inspect("bucket-folder")

	for name, want := range files {
		s.Open("/buckets/files?prefix=a%250Ab/")
		s.Follow(name)
		got, err := os.ReadFile(s.Download("Download"))
		if s.Must(err); !bytes.Equal(got, want) {
			t.Errorf("%s came back with %d bytes that differ", name, len(got))
		}
	}
}
