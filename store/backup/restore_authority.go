package backup

import "eucad/store/cloud/authority"

// keepNewerCAs gives the restored files in tmp the CAs that dir has had since. A replaced key may be compromised, and
// hosts and clients no longer trust it.
func keepNewerCAs(dir, tmp string) error {
	if err := authority.Upgrade(tmp); err != nil {
		return err
	}
	for _, kind := range authority.Kinds {
		current, err := kind.Load(dir)
		if err != nil { // the backup repairs it
			continue
		}
		if restored, err := kind.Load(tmp); err == nil && current.Supersedes(restored) {
			if err := kind.Save(tmp, current); err != nil {
				return err
			}
		}
	}
	return nil
}
