package lookup

import (
	"eucad/api/console/page"
	"eucad/api/console/ui"
)

// NoImages tells the user how to get a first image.
func NoImages(r *page.Request) ui.Empty {
	const text = "No images yet. Instances start from an image. "
	if !r.Session.Viewer.Operator {
		return ui.Empty{Text: text + "Ask the cloud's operator to add one, or import a disk from a bucket.",
			Actions: []ui.Action{r.Action("Import image", "/images/import", "ec2:ImportImage")}}
	}
	return ui.Empty{Text: text + "Pull a distribution's cloud image, or upload your own.",
		Actions: []ui.Action{{Label: "Pull image", URL: "/images/pull"}, {Label: "Upload image", URL: "/images/upload"}}}
}
