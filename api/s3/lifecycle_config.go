package s3

import (
	"cmp"
	"crypto/rand"
	"encoding/xml"
	"net/http"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"eucad/api/query"
	"eucad/store/cloud"
)

const (
	lifecycleSetting = "lifecycle"

	// minSizeSetting holds anySizeToArchive, or nothing for the default, min128K.
	minSizeSetting   = "lifecycleMinimumSize"
	minSizeHeader    = "X-Amz-Transition-Default-Minimum-Object-Size"
	min128K          = "all_storage_classes_128K"
	anySizeToArchive = "varies_by_storage_class"

	maxRules         = 1000
	maxRuleID        = 255
	maxNewerVersions = 100
	maxDays          = 1<<31 - 1
)

// A ruleShape tells which optional elements a rule has, and keeps its text.
type ruleShape struct {
	Text   string `xml:",innerxml"`
	ID     *string
	Prefix *string
	Filter *struct {
		Prefix, ObjectSizeGreaterThan, ObjectSizeLessThan *string
		Tag, And                                          []struct{}
	}
	Expiration                     *struct{ Days *int }
	NoncurrentVersionExpiration    *struct{ NoncurrentDays *int }
	AbortIncompleteMultipartUpload *struct{}
}

func (c *call) putLifecycle() error {
	text, err := c.document()
	if err == nil {
		err = checkLifecycle(c, text)
	}
	if err != nil {
		return err
	}
	minSize := cmp.Or(c.Header.Get(minSizeHeader), min128K)
	changes := map[string]string{lifecycleSetting: withRuleIDs(string(text)), minSizeSetting: ""}
	if minSize == anySizeToArchive {
		changes[minSizeSetting] = minSize
	} else if minSize != min128K {
		return cloud.Faultf("InvalidRequest", "Invalid TransitionDefaultMinimumObjectSize found: %s", cloud.Clip(minSize))
	}
	if err := c.storeSettings(changes); err != nil {
		return err
	}
	c.w.Header().Set(minSizeHeader, minSize)
	return c.empty(http.StatusOK)
}

// withRuleIDs gives an ID to each rule that has none. All else stays as it was sent, because
// Terraform compares what it reads with that.
func withRuleIDs(text string) string {
	var b strings.Builder
	for _, r := range parseSetting[struct{ Rule []ruleShape }](text).Rule {
		if r.ID == nil {
			r.Text = "<ID>" + rand.Text() + "</ID>" + r.Text
		}
		b.WriteString("<Rule>" + r.Text + "</Rule>")
	}
	return xml.Header + `<LifecycleConfiguration xmlns="` + namespace + `">` + b.String() + "</LifecycleConfiguration>"
}

func (c *call) getLifecycle() error {
	c.w.Header().Set(minSizeHeader, cmp.Or(c.bucket.Settings[minSizeSetting], min128K))
	return c.answerSetting(lifecycleSetting,
		cloud.Faultf("NoSuchLifecycleConfiguration", "The lifecycle configuration does not exist"))
}

func (c *call) deleteLifecycle() error {
	if err := c.storeSettings(map[string]string{lifecycleSetting: "", minSizeSetting: ""}); err != nil {
		return err
	}
	return c.empty(http.StatusNoContent)
}

func checkLifecycle(_ *call, text []byte) error {
	var in rules
	var shapes struct{ Rule []ruleShape }
	if err := cmp.Or(parse(text, &in), parse(text, &shapes)); err != nil {
		return err
	}
	if len(in.Rule) == 0 || len(in.Rule) > maxRules {
		return malformedXML("a lifecycle configuration has 1 to %d rules, not %d", maxRules, len(in.Rule))
	}
	ids := map[string]bool{}
	for i := range in.Rule {
		r, shape := &in.Rule[i], &shapes.Rule[i]
		switch {
		case r.Status != "Enabled" && r.Status != "Disabled":
			return malformedXML("the Status of a rule is Enabled or Disabled")
		case utf8.RuneCountInString(r.ID) > maxRuleID:
			return cloud.Faultf("InvalidArgument", "ID length should not exceed allowed limit of %d", maxRuleID)
		case r.ID != "" && ids[r.ID]:
			return cloud.Faultf("InvalidArgument", "Rule ID must be unique. Found same ID for more than one rule")
		}
		ids[r.ID] = true
		if err := cmp.Or(r.checkFilter(shape), r.checkActions(shape), r.checkTransitions()); err != nil {
			return err
		}
	}
	return nil
}

func (r *rule) checkFilter(shape *ruleShape) error {
	f := query.Val(shape.Filter)
	predicates := len(f.Tag) + len(f.And)
	for _, p := range []*string{f.Prefix, f.ObjectSizeGreaterThan, f.ObjectSizeLessThan} {
		if p != nil {
			predicates++
		}
	}
	size := r.sizeRange()
	switch {
	case shape.Filter != nil && r.Prefix != "":
		return malformedXML("a rule has either a Filter or a Prefix")
	case shape.Filter == nil && shape.Prefix == nil:
		return malformedXML("a rule needs a Filter or a Prefix; an empty Filter selects all objects")
	case predicates > 1:
		return malformedXML("a Filter has one condition; combine several with And")
	case len(r.prefix()) > 1024:
		return cloud.Faultf("InvalidRequest", "The maximum size of a prefix is 1024")
	case size.ObjectSizeGreaterThan < 0 || size.ObjectSizeLessThan < 0:
		return cloud.Faultf("InvalidArgument", "The object sizes of a Filter must not be negative.")
	case size.ObjectSizeLessThan > 0 && size.ObjectSizeLessThan <= size.ObjectSizeGreaterThan:
		return cloud.Faultf("InvalidRequest", "'ObjectSizeLessThan' has to be a value greater than 'ObjectSizeGreaterThan'.")
	}
	keys := map[string]bool{}
	for _, t := range r.tags() {
		if keys[t.Key] {
			return cloud.Faultf("InvalidRequest", "Duplicate Tag Keys are not allowed.")
		}
		keys[t.Key] = true
	}
	return nil
}

func (r *rule) checkActions(shape *ruleShape) error {
	e, n, abort := r.Expiration, r.NoncurrentVersionExpiration, r.AbortIncompleteMultipartUpload.DaysAfterInitiation
	hasDays := query.Val(shape.Expiration).Days != nil
	outOfRange := func(days int) bool { return days < 1 || days > maxDays }
	switch {
	case shape.Expiration == nil && shape.NoncurrentVersionExpiration == nil &&
		shape.AbortIncompleteMultipartUpload == nil && len(r.Transition)+len(r.NoncurrentVersionTransition) == 0:
		return cloud.Faultf("InvalidRequest", "At least one action needs to be specified in a rule")
	case hasDays && !e.Date.IsZero(), e.ExpiredObjectDeleteMarker && (hasDays || !e.Date.IsZero()):
		return malformedXML("an Expiration has one of Days, Date and ExpiredObjectDeleteMarker")
	case shape.NoncurrentVersionExpiration != nil && shape.NoncurrentVersionExpiration.NoncurrentDays == nil:
		return malformedXML("a NoncurrentVersionExpiration needs NoncurrentDays")
	case hasDays && outOfRange(e.Days), shape.NoncurrentVersionExpiration != nil && outOfRange(n.NoncurrentDays),
		shape.AbortIncompleteMultipartUpload != nil && outOfRange(abort):
		return cloud.Faultf("InvalidArgument", "The number of days of an action must be a positive integer")
	case (abort > 0 || e.ExpiredObjectDeleteMarker) && (len(r.tags()) > 0 || r.sizeRange() != sizes{}):
		return cloud.Faultf("InvalidRequest",
			"AbortIncompleteMultipartUpload and ExpiredObjectDeleteMarker cannot be specified with Tags or Object Size.")
	}
	return cmp.Or(checkRuleDate(e.Date), checkNewerVersions(n.NewerNoncurrentVersions))
}

func checkRuleDate(t time.Time) error {
	if !t.Equal(t.Truncate(24 * time.Hour)) {
		return invalidArg("Date", t.Format(time.RFC3339), "'Date' must be at midnight GMT")
	}
	return nil
}

func checkNewerVersions(n int) error {
	if n < 0 || n > maxNewerVersions {
		return cloud.Faultf("InvalidArgument", "'NewerNoncurrentVersions' must be between 1 and %d", maxNewerVersions)
	}
	return nil
}

func (r *rule) checkTransitions() error {
	e := r.Expiration
	return cmp.Or(checkTransitions(r.Transition, e.Days, e.Date),
		checkTransitions(r.NoncurrentVersionTransition, r.NoncurrentVersionExpiration.NoncurrentDays, time.Time{}))
}

// checkTransitions checks transitions of versions that expire after endDays or at endDate, if either is set.
func checkTransitions(all []transition, endDays int, endDate time.Time) error {
	for i, t := range all {
		days, byDate := t.Days+t.NoncurrentDays, !t.Date.IsZero()
		switch {
		case classRank(t.StorageClass) < classRank("STANDARD_IA") || byDate && days != 0:
			return malformedXML("a transition has a valid StorageClass, and either days or a date")
		case days < 0 || days > maxDays:
			return cloud.Faultf("InvalidArgument", "The number of days of a transition must be a nonnegative integer")
		case !byDate && days < 30 && (t.StorageClass == "STANDARD_IA" || t.StorageClass == "ONEZONE_IA"):
			return cloud.Faultf("InvalidArgument",
				"'Days' in Transition action must be greater than or equal to 30 for storageClass '%s'", t.StorageClass)
		case slices.ContainsFunc(all[:i], func(o transition) bool { return o.StorageClass == t.StorageClass }):
			return cloud.Faultf("InvalidRequest", "'StorageClass' must be different for the transitions of a rule")
		case byDate == all[0].Date.IsZero() || byDate && endDays > 0 || !byDate && !endDate.IsZero():
			return cloud.Faultf("InvalidRequest", "Found mixed 'Date' and 'Days' based actions in a lifecycle rule")
		case endDays > 0 && endDays <= days || !endDate.IsZero() && !endDate.After(t.Date):
			return cloud.Faultf("InvalidArgument", "The expiration of a rule must come after its transitions")
		}
		if err := cmp.Or(checkRuleDate(t.Date), checkNewerVersions(t.NewerNoncurrentVersions)); err != nil {
			return err
		}
	}
	return nil
}
