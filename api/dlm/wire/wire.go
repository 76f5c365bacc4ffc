// Package wire holds the inputs and outputs of Data Lifecycle Manager, generated from AWS's model.
package wire

//go:generate go -C ../../../scripts/genwire run . generate -model model/dlm.json -tables ../../api/dlm

// Default policies.
//genwire:set CreateLifecyclePolicyInput.DefaultPolicy unsupported=true
//genwire:set *Input.CopyTags unsupported=true
//genwire:set PolicyDetails.CopyTags unsupported=true
//genwire:set PolicyDetails.ResourceType unsupported=true
//genwire:set *.CreateInterval unsupported=true
//genwire:set *.RetainInterval unsupported=true
//genwire:set *.ExtendDeletion unsupported=true
//genwire:set *.Exclusions unsupported=true
//genwire:set *.CrossRegionCopyTargets unsupported=true

//genwire:set CreateRule.Scripts unsupported=true
//genwire:set PolicyDetails.Actions unsupported=true
//genwire:set PolicyDetails.EventSource unsupported=true
//genwire:set Schedule.ArchiveRule unsupported=true
//genwire:set Schedule.CrossRegionCopyRules unsupported=true
//genwire:set Schedule.DeprecateRule unsupported=true
//genwire:set Schedule.FastRestoreRule unsupported=true
//genwire:set Schedule.ShareRules unsupported=true

//genwire:set Schedule.CreateRule required=true
//genwire:set Schedule.RetainRule required=true

// Package tags checks these.
//genwire:set *.Tags key.pattern= min=
//genwire:set UntagResourceInput.TagKeys item.pattern=
