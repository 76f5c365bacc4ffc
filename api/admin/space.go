package admin

// A Space says how full some storage is.
type Space struct {
	UsedBytes  int64  `json:"used_bytes"`
	TotalBytes int64  `json:"total_bytes"`
	Unknown    string `json:"unknown,omitempty"` // why there are no figures
}
