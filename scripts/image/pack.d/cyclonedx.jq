# Turns a pack's manifest.json into a CycloneDX bill of materials.
def purl:
  "pkg:" + {debian: "deb/debian", "conda-forge": "conda", npm: "npm"}[.Source] + "/" +
  (.Name | split("/") | map(@uri) | join("/")) + "@" + (.Version | @uri) +
  (if .Source == "conda-forge" then "?channel=conda-forge" else "" end);

def licenses: if .License | type == "string" then {licenses: [{license: {name: .License}}]} else {} end;

{
  bomFormat: "CycloneDX",
  specVersion: "1.6",
  version: 1,
  metadata: {timestamp: .Built, component: {type: "platform", name: .Name, version: .Version}},
  components: [.Packages[] | {type: "library", name: .Name, version: .Version, purl: purl} + licenses]
}
