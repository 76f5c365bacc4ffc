package iam

import (
	"context"
	"errors"
	"fmt"

	"eucad/store"
)

// checkCredentials reports passwords and MFA devices whose users are missing, and secrets that do not decrypt.
func checkCredentials(ctx context.Context, rx store.Rx) (problems []string, err error) {
	entities, entitiesErr := Entities.All(ctx, rx)
	profiles, profilesErr := LoginProfiles.All(ctx, rx)
	devices, devicesErr := MFADevices.All(ctx, rx)
	certificates, certificatesErr := ServerCertificates.All(ctx, rx)
	if err := errors.Join(entitiesErr, profilesErr, devicesErr, certificatesErr); err != nil {
		return nil, err
	}
	accountOfUser := map[string]string{}
	for _, e := range entities {
		if e.Type == User {
			accountOfUser[e.ID] = e.AccountID
		}
	}
	requireSecret := func(sealed []byte, label string) {
		if _, err := rx.Unseal(sealed, label); err != nil {
			problems = append(problems, err.Error())
		}
	}
	for _, p := range profiles {
		if accountOfUser[p.UserID] != p.AccountID {
			problems = append(problems, "a login profile refers to the missing user "+p.UserID)
		}
	}
	for _, d := range devices {
		if d.UserID != "" && accountOfUser[d.UserID] != d.AccountID {
			problems = append(problems, fmt.Sprintf("%s refers to the missing user %s", d.ARN(), d.UserID))
		}
		requireSecret(d.Sealed, d.ARN())
	}
	for _, c := range certificates {
		requireSecret(c.SealedKey, c.ID)
	}
	return problems, nil
}
