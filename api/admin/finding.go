package admin

// A Finding is what a look at a host says of one thing: whether it is right, and
// if not, how to fix it.
type Finding struct {
	Host string `json:"host,omitempty"` // "": this one
	OK   bool   `json:"ok"`
	What string `json:"what"`
	Fix  string `json:"fix,omitempty"`
}
