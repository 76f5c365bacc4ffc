package ui

// A Table has rows of values. page.Request.List adds search, sorting and paging.
type Table struct {
	Label   string   // for screen readers
	Columns []string // "" is a column of Buttons
	Rows    []Row
	Empty   Empty

	// Bulk actions get the IDs of the selected rows as the parameter id. A page has one such table at most.
	Bulk []Action

	Controls *Controls
}

// A Row is one row of a Table.
type Row struct {
	ID    string // unique on the page, or "" if the row cannot be selected
	Cells []Value
}

// Add appends a row. It is not inlined, for the same reason as Details.Add.
//
//go:noinline
func (t *Table) Add(id string, cells ...Value) { t.Rows = append(t.Rows, Row{id, cells}) }

// Controls are the search form, the sort links and the pager of a Table.
type Controls struct {
	Path     string
	Search   string
	Filters  []Field  // of type Select
	Kept     []Option // other parameters of the URL, which a search keeps; Label is the name
	Narrowed bool     // a search or a filter is in use
	Sorts    []Sort   // by column; nil if the table cannot be sorted

	First, Last, Total int
	Previous, Next     string // URLs

	// For a list that the API searches and pages, and whose Total is not known:
	SearchLabel string // says what the search can do
	Start       string // the URL of the first page
}

// A Sort is the link in a column's heading.
type Sort struct {
	URL       string
	Direction string // "ascending" or "descending" if the table is sorted by this column
}

func (Table) templateName() string { return "table" }
