package s3

import (
	"cmp"
	"encoding/xml"
	"net/http"
	"strings"
	"time"

	"eucad/api/query"
	"eucad/store/cloud"
	"eucad/store/object"
)

const (
	lockModeHeader  = "X-Amz-Object-Lock-Mode"
	lockUntilHeader = "X-Amz-Object-Lock-Retain-Until-Date"
	legalHoldHeader = "X-Amz-Object-Lock-Legal-Hold"

	maxRetentionYears = 100
)

type lockConfig struct {
	XMLName           xml.Name `xml:"ObjectLockConfiguration"`
	ObjectLockEnabled string
	Rule              *struct {
		DefaultRetention struct {
			Mode        string
			Days, Years *int
		}
	}
}

var (
	errNotLocking = cloud.Faultf("InvalidRequest", "Bucket is missing Object Lock Configuration")
	errNoLock     = cloud.Faultf("NoSuchObjectLockConfiguration",
		"The specified object does not have a ObjectLock configuration")
	errPastRetention = invalidArg("RetainUntilDate", "", "The retain until date must be in the future!")
)

func isRetentionMode(s string) bool { return s == object.Governance || s == object.Compliance }
func isHoldStatus(s string) bool    { return s == object.HoldOn || s == object.HoldOff }

// storeBucket creates the bucket that a valid CreateBucket request asks for.
func (c *call) storeBucket(settings map[string]string, allow object.Allow) error {
	if strings.EqualFold(c.Header.Get("X-Amz-Bucket-Object-Lock-Enabled"), "true") {
		settings[object.LockSetting] = documentText(lockConfig{ObjectLockEnabled: "Enabled"})
	}
	return c.s.Store.CreateBucket(c.Context(), c.name, c.who.AccountID, settings, allow)
}

func (c *call) putLockConfig() error {
	var in lockConfig
	if err := c.readXML(&in); err != nil {
		return err
	}
	if in.ObjectLockEnabled != "Enabled" {
		return malformedXML("ObjectLockEnabled must be Enabled")
	}
	if in.Rule != nil {
		d := in.Rule.DefaultRetention
		switch {
		case !isRetentionMode(d.Mode) || (d.Days == nil) == (d.Years == nil):
			return malformedXML("DefaultRetention needs a Mode of GOVERNANCE or COMPLIANCE, and either Days or Years")
		case *cmp.Or(d.Days, d.Years) <= 0:
			return cloud.Faultf("InvalidArgument", "Default retention period must be a positive integer value.")
		case query.Val(d.Days) > 365*maxRetentionYears || query.Val(d.Years) > maxRetentionYears:
			return cloud.Faultf("InvalidArgument", "Default retention period is too large.")
		}
		if err := c.allowLock(time.Now().UTC().AddDate(query.Val(d.Years), 0, query.Val(d.Days))); err != nil {
			return err
		}
	}
	return c.set(object.LockSetting, documentText(in))
}

func (c *call) getLockConfig() error {
	return c.answerSetting(object.LockSetting, cloud.Faultf("ObjectLockConfigurationNotFoundError",
		"Object Lock configuration does not exist for this bucket"))
}

// requestedLock returns the lock that the headers of a request ask for a new object.
func (c *call) requestedLock() (l object.Lock, err error) {
	l.Mode, l.Hold = c.Header.Get(lockModeHeader), c.Header.Get(legalHoldHeader)
	until := c.Header.Get(lockUntilHeader)
	switch {
	case l.Mode+l.Hold+until == "":
		return l, nil
	case !c.bucket.Locking():
		return l, errNotLocking
	case l.Mode == "" && until != "":
		return l, invalidArg("x-amz-object-lock-mode", "", "A retain until date needs an object lock mode.")
	case l.Mode != "" && until == "":
		return l, invalidArg("x-amz-object-lock-retain-until-date", "", "An object lock mode needs a retain until date.")
	case l.Mode != "" && !isRetentionMode(l.Mode):
		return l, invalidArg("x-amz-object-lock-mode", l.Mode, "The object lock mode must be GOVERNANCE or COMPLIANCE.")
	case l.Hold != "" && !isHoldStatus(l.Hold):
		return l, cloud.Faultf("InvalidArgument", "Legal Hold must be either of 'ON' or 'OFF'")
	}
	if l.Hold != "" {
		err = c.require(c.bucket, "s3:PutObjectLegalHold", c.key)
	}
	if err != nil || until == "" {
		return l, err
	}
	if err := c.require(c.bucket, "s3:PutObjectRetention", c.key); err != nil {
		return l, err
	}
	if l.Until, err = time.Parse(time.RFC3339, until); err != nil {
		return l, cloud.Faultf("InvalidArgument", "The retain until date must be provided in ISO 8601 format")
	}
	if l.Until = l.Until.UTC().Truncate(time.Millisecond); !l.Until.After(time.Now()) {
		return l, errPastRetention
	}
	return l, c.allowLock(l.Until)
}

// allowLock checks the end of a retention against the quota of the bucket's owner.
func (c *call) allowLock(until time.Time) error {
	limits, err := c.s.Limits(c.Context(), c.bucket.Owner)
	return cmp.Or(err, limits.AllowLock("ServiceQuotaExceededException", time.Now(), until))
}

// takeLock removes the requested lock from m, and returns it with the bucket's default retention
// if it has none of its own. The store keeps the lock from then on.
func (c *call) takeLock(m *meta) object.Lock {
	l := m.Lock
	m.Lock = object.Lock{}
	if rule := object.Parsed(c.bucket, object.LockSetting, parseSetting[lockConfig]).Rule; rule != nil && l.Mode == "" {
		d := rule.DefaultRetention
		l.Mode, l.Until = d.Mode, time.Now().UTC().AddDate(query.Val(d.Years), 0, query.Val(d.Days))
	}
	return l
}

func (c *call) describeLock(l object.Lock) {
	if l.Mode != "" && c.allowed(c.bucket, "s3:GetObjectRetention", c.key) {
		c.w.Header().Set(lockModeHeader, l.Mode)
		c.w.Header().Set(lockUntilHeader, l.Until.Format(timeFormat))
	}
	if l.Hold != "" && c.allowed(c.bucket, "s3:GetObjectLegalHold", c.key) {
		c.w.Header().Set(legalHoldHeader, l.Hold)
	}
}

// bypasses reports whether the request asks to bypass governance mode for a version, and may.
func (c *call) bypasses(key, version string) bool {
	return strings.EqualFold(c.Header.Get("X-Amz-Bypass-Governance-Retention"), "true") &&
		c.requireVersion(c.bucket, "s3:BypassGovernanceRetention", key, version) == nil
}

func (c *call) findLock() (object.Lock, error) {
	if !c.bucket.Locking() {
		return object.Lock{}, errNotLocking
	}
	v, _, err := c.find()
	return v.Lock, err
}

func (c *call) changeLock(change func(*object.Lock)) error {
	if !c.bucket.Locking() {
		return errNotLocking
	}
	id := c.params.Get("versionId")
	id, err := c.s.Store.SetLock(c.Context(), c.bucket, c.key, id, c.bypasses(c.key, id), change)
	if err != nil {
		return err
	}
	c.nameVersion(id)
	return c.empty(http.StatusOK)
}

func (c *call) getRetention() error {
	l, err := c.findLock()
	if err != nil || l.Mode == "" {
		return cmp.Or(err, errNoLock)
	}
	return c.answer(http.StatusOK, struct {
		XMLName               xml.Name `xml:"http://s3.amazonaws.com/doc/2006-03-01/ Retention"`
		Mode, RetainUntilDate string
	}{Mode: l.Mode, RetainUntilDate: l.Until.Format(timeFormat)})
}

// putRetention sets a version's retention. An empty document removes it.
func (c *call) putRetention() error {
	var in struct {
		Mode            string
		RetainUntilDate time.Time
	}
	if err := c.readXML(&in); err != nil {
		return err
	}
	until := in.RetainUntilDate.Truncate(time.Millisecond)
	switch {
	case in.Mode == "" && until.IsZero():
	case !isRetentionMode(in.Mode) || until.IsZero():
		return malformedXML("Retention needs a Mode of GOVERNANCE or COMPLIANCE, and a RetainUntilDate")
	case c.bucket.Locking() && !until.After(time.Now()):
		return errPastRetention
	case c.bucket.Locking():
		if err := c.allowLock(until); err != nil {
			return err
		}
	}
	return c.changeLock(func(l *object.Lock) { l.Mode, l.Until = in.Mode, until })
}

func (c *call) getLegalHold() error {
	l, err := c.findLock()
	if err != nil || l.Hold == "" {
		return cmp.Or(err, errNoLock)
	}
	return c.answer(http.StatusOK, struct {
		XMLName xml.Name `xml:"http://s3.amazonaws.com/doc/2006-03-01/ LegalHold"`
		Status  string
	}{Status: l.Hold})
}

func (c *call) putLegalHold() error {
	var in struct{ Status string }
	if err := c.readXML(&in); err != nil {
		return err
	}
	if !isHoldStatus(in.Status) {
		return malformedXML("Status must be ON or OFF")
	}
	return c.changeLock(func(l *object.Lock) { l.Hold = in.Status })
}
