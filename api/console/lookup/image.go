package lookup

import (
	"eucad/api/console/page"
	"eucad/api/console/ui"
)

// NoImages tells the user how to get a first image.
func NoImages(r *page.Request) ui.Empty {
	const text = "No images yet. Instances start from an image. "
	if !r.Session.Viewer.Operator {
		return ui.Empty{Text: text + "Ask the cloud's operator to add one, " +
			"or import a disk from a bucket with “aws ec2 import-image”."}
	}
	return ui.Empty{Text: text + "Pull a distribution's cloud image, or upload your own.",
		Actions: []ui.Action{{Label: "Pull image", URL: "/images/pull"}, {Label: "Upload image", URL: "/images/upload"}}}
}
