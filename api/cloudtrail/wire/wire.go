// Package wire holds the inputs and outputs of CloudTrail, generated from AWS's model.
package wire

//go:generate go -C ../../../scripts/genwire run . generate -model model/cloudtrail.json -tables ../../api/cloudtrail

// Each of these members has an error code of its own, so the handler checks them.
//genwire:set LookupEventsInput.MaxResults min= max=
//genwire:set LookupEventsInput.EventCategory enum=
//genwire:set LookupAttribute.AttributeKey enum= required=
//genwire:set LookupAttribute.AttributeValue min= max= required=
