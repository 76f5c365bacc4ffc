package backup

import (
	"testing"

	"eucad/scripts/tier"
)

// Below this test, newFrontEnd makes a backup at once, and restores that before each of its later ones.
func TestWithWrongBackupFirst(t *testing.T) {
	tier.Require(t, tier.Long)
	t.Run("protections", TestRestoreKeepsProtections)
	t.Run("TPM", TestRestoreKeepsNewerTPM)
	t.Run("identity key", TestRestoreKeepsIdentityKey)
	t.Run("guest CA", TestRestoreKeepsNewerGuestCA)
	t.Run("KMS keys", TestReplacedStoreRevivesNoKey)
	t.Run("scheduled snapshots", TestRestoreReleasesScheduledSnapshots)
	t.Run("stacks", TestRestoreNamesChangedStacks)
	t.Run("dropped rows", TestRestoreNamesDroppedPolicyAndAWSNames)
}
