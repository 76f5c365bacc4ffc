package browser

import (
	"os"
	"path/filepath"
	"strings"
	"time"

	chromium "github.com/chromedp/cdproto/browser"
	"github.com/chromedp/chromedp"
)

// ChooseFiles chooses files in a field.
func (b *Browser) ChooseFiles(label string, paths ...string) {
	b.t.Helper()
	b.focus("input", label)
	b.Do("choose files", chromedp.SetUploadFiles(chromedp.ID(Eval[string](b, "document.activeElement.id")), paths))
}

// Download operates a link or a button, and returns the path of the file that it saves, which must not be empty.
func (b *Browser) Download(label string) string {
	b.t.Helper()
	dir := b.t.TempDir()
	b.Do("allow downloads", command(chromium.SetDownloadBehavior,
		chromium.SetDownloadBehaviorParams{Behavior: chromium.SetDownloadBehaviorBehaviorAllow, DownloadPath: dir}))
	b.Press(label)
	for start := time.Now(); time.Since(start) < stepTimeout; time.Sleep(20 * time.Millisecond) {
		files, _ := os.ReadDir(dir)
		if len(files) != 1 || strings.HasPrefix(files[0].Name(), ".") || filepath.Ext(files[0].Name()) == ".crdownload" {
			continue
		}
		if info, err := files[0].Info(); err == nil && info.Size() > 0 {
			return filepath.Join(dir, info.Name())
		}
	}
	b.fatalf("no download has finished")
	return ""
}
