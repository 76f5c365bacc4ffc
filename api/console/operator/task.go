package operator

import (
	"fmt"

	"eucad/api/admin"
	"eucad/api/console/page"
	"eucad/api/console/ui"
)

func taskTable(tasks []admin.Task, accounts *accountLinks) ui.Table {
	t := ui.Table{Label: "Tasks", Columns: []string{"Task", "Resource", "Account", "Progress"},
		Empty: ui.Empty{Text: "No tasks are running. Snapshots, images, imports, exports and migrations appear here."}}
	for _, x := range tasks {
		t.Add(x.ID, ui.Text(x.What), resource(x.ID, ""), accounts.to(x.Account), percent(x.Percent))
	}
	return t
}

func percent(n int64) ui.Value { return ui.Progress(float64(n), 100, fmt.Sprint(n, "%")) }

func (p pages) taskList(r *page.Request) (*ui.Page, error) {
	var tasks []admin.Task
	err := p.get(r, "/tasks", &tasks)
	t := taskTable(tasks, p.accountLinks(r))
	return &ui.Page{Title: "Tasks", Live: true, Body: []ui.Component{r.List(t, "Account")}}, err
}
