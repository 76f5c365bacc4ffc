package cloud

import (
	"slices"

	"eucad/store/base/lazy"
)

// A Vendor is the owner that EC2 reports for an image or snapshot that the operator published.
// Such a row has no AccountID, so no account can change it, whatever its id is.
type Vendor struct {
	ID    string // 12 digits, as on AWS
	Alias string `json:",omitempty"` // "amazon"
}

// OwnerOf returns the owner that EC2 reports for a row with this account and vendor. The account
// wins, because a copy of a published image belongs to the account that made it.
func OwnerOf(account string, v Vendor) Vendor {
	if account != "" {
		return Vendor{ID: account}
	}
	return v
}

// Among reports whether the Owners parameter of a request by caller selects v. An empty list selects all.
func (v Vendor) Among(owners []string, caller string) bool {
	return len(owners) == 0 || slices.Contains(owners, v.ID) || v.Alias != "" && slices.Contains(owners, v.Alias) ||
		v.ID == caller && slices.Contains(owners, "self")
}

var (
	vendorID    = lazy.Regexp(`^[0-9]{12}$`)
	vendorAlias = lazy.Regexp(`^[a-z][a-z0-9-]{1,62}$`)
)

// IsRootDevice reports whether name is one of the two that EC2 reserves for the root volume of an HVM image.
func IsRootDevice(name string) bool { return name == "/dev/sda1" || name == "/dev/xvda" }

// Check returns a Fault if the id or the alias is malformed.
func (v Vendor) Check() error {
	switch {
	case !vendorID.MatchString(v.ID):
		return Faultf("InvalidParameterValue", "The owner '%s' is not an account id of 12 digits.", Clip(v.ID))
	case v.Alias == "self" || v.Alias == "all":
		return Faultf("InvalidParameterValue", "The owner alias '%s' is reserved by EC2.", v.Alias)
	case v.Alias != "" && !vendorAlias.MatchString(v.Alias):
		return Faultf("InvalidParameterValue",
			"The owner alias '%s' must be 2 to 63 lowercase letters, digits and hyphens, starting with a letter.",
			Clip(v.Alias))
	}
	return nil
}
