package main

import (
	"context"
	"fmt"
	"strings"

	"eucad/roles/command/catalog"
)

const imageCatalogIntroduction = `# Image catalog

These are the images that you can [pull](../use/images.md#pull-a-stock-image). Each gets the owner, name and public
parameters that it has on AWS. A word in braces stands for a number in the vendor's files.
**No vendor's URL or file has been tested**; see the [catalog's limits](../use/images.md#built-in-catalog).

| Entry | Owner and alias | Image name | SSH user | Requires IMDSv2 by default |
| --- | --- | --- | --- | --- |
`

const imageParametersIntroduction = `
## Public parameters

| Entry | Parameter with the image's ID |
| --- | --- |
`

func imageCatalogPage() (string, error) {
	builtIn, err := catalog.Load(context.Background(), "")
	if err != nil {
		return "", err
	}
	var images, parameters strings.Builder
	for _, e := range builtIn.Images {
		owner, imdsV2 := e.Owner, "No"
		if e.OwnerAlias != "" {
			owner += ", `" + e.OwnerAlias + "`"
		}
		if e.ImdsSupport != "" {
			imdsV2 = "Yes"
		}
		fmt.Fprintf(&images, "| `%s` | %s | `%s` | %s | %s |\n", e.Name, owner, e.ImageName, codeList(e.User), imdsV2)
		for _, name := range e.Parameters {
			fmt.Fprintf(&parameters, "| `%s` | `%s` |\n", e.Name, name)
		}
	}
	return imageCatalogIntroduction + images.String() + imageParametersIntroduction + parameters.String(), nil
}
