package access

import (
	"net/http"
	"net/url"
)

func (f *fixture) lifecyclePolicy(description string) string {
	return `{"Description": "` + description + `", "State": "DISABLED", "ExecutionRoleArn": "` + f.values["RoleArn"] + `",
		"Tags": {"note": "` + description + `"}, "PolicyDetails": {"ResourceTypes": ["VOLUME"],
		"TargetTags": [{"Key": "a", "Value": "b"}], "Schedules": [{"CreateRule": {"Interval": 1}, "RetainRule": {"Count": 1}}]}}`
}

func (f *fixture) addLifecyclePolicy() {
	f.values["LifecyclePolicyId"] = f.Root.REST("dlm", http.MethodPost, "/policies", f.lifecyclePolicy(marker)).OK().
		Field("PolicyId")
}

func (f *fixture) dlmRequests() []request {
	id := f.values["LifecyclePolicyId"]
	tags := "/tags/" + url.QueryEscape("arn:aws:dlm:test-1:"+f.Root.Account+":policy/"+id)
	return []request{
		rest("dlm", http.MethodPost, "/policies", f.lifecyclePolicy("new")),
		rest("dlm", http.MethodGet, "/policies", ""),
		rest("dlm", http.MethodGet, "/policies/"+id, ""),
		rest("dlm", http.MethodPatch, "/policies/"+id, `{"Description": "new"}`),
		rest("dlm", http.MethodGet, tags, ""),
		rest("dlm", http.MethodPost, tags, `{"Tags": {"a": "b"}}`),
		rest("dlm", http.MethodDelete, tags+"?tagKeys=note", ""),
		rest("dlm", http.MethodDelete, "/policies/"+id, ""),
	}
}
