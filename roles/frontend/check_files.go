package frontend

import (
	"eucad/roles/config"
	"eucad/roles/frontend/listen"
	"eucad/store/cloud/place"
	"eucad/store/cloud/sla"
	"eucad/store/cloud/usage"
)

// CheckFiles reads the operator's files as a front end does, and returns the errors of those that it would refuse.
func CheckFiles(c config.Config) (refused []error) {
	check := func(_ any, err error) {
		if err != nil {
			refused = append(refused, err)
		}
	}
	check(loadTypes(c.TypesFile))
	check(place.Find(c.Policy))
	check(usage.LoadPrices(c.Prices))
	check(sla.LoadTargets(c.SLA))
	if c.API.TLSCert != "" {
		check(listen.LoadKeyPair(c.API.TLSCert, c.API.TLSKey))
	}
	return refused
}
