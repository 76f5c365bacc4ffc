package sts

import (
	"regexp"
	"time"
	"unicode/utf8"

	"eucad/store/cloud"
)

// A format is the constraint of AWS's API model on a string.
type format struct {
	min, max int
	pattern  *regexp.Regexp
}

var (
	namePattern = regexp.MustCompile(`^[\w+=,.@-]*$`)
	tagPattern  = regexp.MustCompile(`^[\p{L}\p{Z}\p{N}_.:/=+\-@]*$`)

	accessKeyID   = format{16, 128, regexp.MustCompile(`^\w*$`)}
	externalID    = format{2, 1224, regexp.MustCompile(`^[\w+=,.@:/-]*$`)}
	federatedName = format{2, 32, namePattern}
	identityToken = format{4, 20000, regexp.MustCompile(`^[\s!-~]*$`)}
	policyText    = format{1, maxPolicyText, regexp.MustCompile(`^[\t\n\r\x20-\xFF]*$`)}
	roleARN       = format{20, 2048, regexp.MustCompile(`^arn:aws:iam::\d{12}:[!-~]+$`)}
	serialNumber  = format{9, 256, regexp.MustCompile(`^[\w+=/:,.@-]*$`)}
	sessionName   = format{2, 64, namePattern}
	tagKey        = format{1, 128, tagPattern}
	tagValue      = format{0, 256, tagPattern}
	tokenCode     = format{6, 6, regexp.MustCompile(`^\d*$`)}
)

// check validates an optional parameter. The error does not quote the value, which may be secret.
func (f format) check(parameter string, value *string) error {
	if value == nil {
		return nil
	}
	if n := utf8.RuneCountInString(*value); n < f.min || n > f.max {
		return violation(parameter, "have a length between %d and %d", f.min, f.max)
	}
	if !f.pattern.MatchString(*value) {
		return violation(parameter, "satisfy regular expression pattern: %s", f.pattern)
	}
	return nil
}

func violation(parameter, constraint string, args ...any) error {
	return cloud.Faultf("ValidationError",
		"1 validation error detected: Value at '%s' failed to satisfy constraint: Member must "+constraint,
		append([]any{parameter}, args...)...)
}

const minDuration = 15 * time.Minute

// duration returns the value of DurationSeconds.
func duration(seconds *int64, standard, longest time.Duration) (time.Duration, error) {
	if seconds == nil {
		return standard, nil
	}
	least, most := int64(minDuration.Seconds()), int64(longest.Seconds())
	if *seconds < least || *seconds > most {
		return 0, violation("durationSeconds", "have a value between %d and %d", least, most)
	}
	return time.Duration(*seconds) * time.Second, nil
}
