package access

import (
	"testing"

	"eucad/api/service/servicetest"
	"eucad/roles/plan"
)

const whoAmI, invalidToken = "sts:GetCallerIdentity", "InvalidClientTokenId"

func TestRevokeSessions(t *testing.T) {
	inSite(t, func(s *authzSite) {
		user := s.Root.AddUser("ann", servicetest.Policy(authzAllowAll))
		own := createRole(s.Root, "own", authzTrusting(s.Root.Account, "sts:AssumeRole"))
		foreign := createRole(s.Other, "foreign", authzTrusting(s.Root.Account, "sts:AssumeRole"))
		chained := createRole(s.Other, "chained", authzTrusting(foreign, "sts:AssumeRole"))
		unrelated := s.Other.Session(s.Other.Query("sts:GetSessionToken"))

		createRole(s.Root, "app",
			`"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"Service": "ec2.amazonaws.com"}`)
		s.Root.Query("iam:CreateInstanceProfile", "InstanceProfileName", "app").OK()
		s.Root.Query("iam:AddRoleToInstanceProfile", "InstanceProfileName", "app", "RoleName", "app").OK()
		id := s.launch("IamInstanceProfile.Name", "app")
		held := plan.HeldRoles{id: {}}

		for range 2 { // the clock stands still, so the second round starts at the instant of the revocation
			roles, err := s.FrontEnd().Guests.InstanceRoles(s.t.Context(), "n1", held)
			if roles[id] == nil {
				s.t.Fatalf("the instance gets no new credentials: %v", err)
			}
			held[id] = roles[id].RoleVersion
			v2, abroad := roles[id].V2, user.Session(assumeRole(user, foreign))
			sessions := []*servicetest.Client{
				{Site: s.Site, KeyID: v2.KeyID, Secret: v2.Secret, Token: v2.Token},
				user.Session(user.Query("sts:GetSessionToken")),
				user.Session(user.Query("sts:GetFederationToken", "Name", "guest")),
				user.Session(assumeRole(user, own)),
				s.Root.Session(s.Root.Query("sts:GetSessionToken")),
				abroad, abroad.Session(assumeRole(abroad, chained)),
			}
			for _, c := range sessions {
				c.Query(whoAmI).OK()
			}
			s.admin("POST", "/accounts/first/revoke-sessions", "")
			for _, c := range sessions {
				c.Query(whoAmI).Fails(invalidToken)
				c.REST("s3", "GET", "/", "").Fails("InvalidAccessKeyId")
			}
			unrelated.Query(whoAmI).OK()
		}
	})
}

func TestRevocationStopsLaterLaunches(t *testing.T) {
	inSite(t, func(s *authzSite) {
		ann, bob := s.Root.AddUser("ann", servicetest.Policy(authzAllowAll)),
			s.Root.AddUser("bob", servicetest.Policy(authzAllowAll))
		fleet := createFleet(ann)
		s.requestSpot(ann, "t2.nano")
		session := bob.Session(bob.Query("sts:GetSessionToken"))
		createFleet(session)
		s.requestSpot(session, "t2.nano")
		createFleet(bob)

		first := s.wantRunning(5)
		s.admin("POST", "/keys/"+ann.KeyID+"/disable", "") // as when it is rotated
		s.terminate(first)
		second := s.wantRunning(5)

		s.admin("POST", "/accounts/first/revoke-sessions", "")
		s.admin("DELETE", "/keys/"+ann.KeyID, "")
		s.terminate(second)
		s.wantRunning(1) // of the fleet that bob's active key has created
		s.Root.Query("ec2:DescribeFleetHistory", "FleetId", fleet, "StartTime", "2000-01-01T00:00:00Z").OK("has revoked")
		s.Root.Query("ec2:DescribeSpotInstanceRequests").OK("<state>open", "has revoked")
		s.Root.Query("ec2:DeleteFleets", "FleetId.1", fleet, "TerminateInstances", "true").OK("deleted")

		createFleet(bob.Session(bob.Query("sts:GetSessionToken")))
		s.wantRunning(2)
	})
}

func TestSuspensionAcrossAccounts(t *testing.T) {
	inSite(t, func(s *authzSite) {
		role := createRole(s.Root, "shared", authzTrusting(s.Other.Account, "sts:AssumeRole"))
		abroad := s.Root.Session(assumeRole(s.Root, createRole(s.Other, "guest", authzTrusting(s.Root.Account, "sts:*"))))
		key := createKey(s.Root, s.Other.Account)
		s.admin("POST", "/accounts/first/suspend", "")
		assumeRole(s.Other, role).Fails("AccessDenied")
		abroad.Query(whoAmI).Fails(invalidToken)
		s.Other.JSON("kms:Encrypt", `{"KeyId": "`+key+`", "Plaintext": "eA=="}`).OK()
		s.admin("POST", "/accounts/first/resume", "")
		assumeRole(s.Other, role).OK()
		abroad.Query(whoAmI).OK()
	})
}
