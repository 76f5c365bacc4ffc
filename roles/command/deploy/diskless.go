package deploy

import "eucad/api/admin"

// skipDiskless names a node whose boot image decides its version. It fails if the other hosts would refuse the
// running node once they have the version next, which is "" if that is not known.
func (j *job) skipDiskless(h admin.Host, next string) {
	if next != "" && !h.Lost && neighbours(h.Version, next) != nil {
		j.Step = "checking"
		j.fail(problemf("update its boot image and reboot it, or switch it off",
			"it is diskless, and its eucad %s is not compatible with %s", h.Version, next))
		return
	}
	j.Findings = append(j.Findings, admin.Finding{OK: true, Note: true,
		What: "its boot image decides its version", Fix: admin.UpdateBootImage})
	j.step("skipped: diskless, has %s", h.Version)
}
