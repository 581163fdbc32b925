package payfile

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
)

// A dateOrder is what a column shows about dates such as 01/02/2027. Each field is the first cell that is a date in only
// that order, or the zero cell.
type dateOrder struct{ dayFirst, monthFirst cell }

// dayAndMonth captures the two numbers that can be in either order, and the rest of the cell. With dashes, the year must have
// four digits, because 27-01-02 can start with the year. With points, the day always precedes the month.
var dayAndMonth = regexp.MustCompile(`^(?:(\d\d?)/(\d\d?)/(\d\d.*)|(\d\d?)-(\d\d?)-(\d{4}.*))$`)

func splitDate(text string) (first, second int, rest string, ok bool) {
	m := dayAndMonth.FindStringSubmatch(text)
	if m == nil {
		return 0, 0, "", false
	}
	first, _ = strconv.Atoi(m[1] + m[4])
	second, _ = strconv.Atoi(m[2] + m[5])
	return first, second, m[3] + m[6], true
}

func (o *dateOrder) observe(at cell) {
	const months, days = 12, 31
	switch first, second, _, ok := splitDate(at.text); {
	case !ok || min(first, second) > months || max(first, second) > days:
	case first > months && o.dayFirst.text == "":
		o.dayFirst = at
	case second > months && o.monthFirst.text == "":
		o.monthFirst = at
	}
}

func (o *dateOrder) mixed() bool { return o.dayFirst.text != "" && o.monthFirst.text != "" }

// date returns the cell's text, written with points if its column shows the order of day and month.
func (at cell) date() string {
	order := &at.column.order
	if order.mixed() || *order == (dateOrder{}) {
		return at.text
	}
	day, month, rest, ok := splitDate(at.text)
	if !ok {
		return at.text
	}
	if order.monthFirst.text != "" {
		day, month = month, day
	}
	return fmt.Sprintf("%d.%d.%s", day, month, rest)
}

// inferDateOrders finds the order of every column of dates, including the one that is read. It rejects a column of execution
// dates that has both orders, because any of its other dates may then be in the future.
func (c *checker) inferDateOrders(read *checkedColumn) {
	for _, row := range c.table.Rows {
		read.order.observe(cell{read, row.Line, row.Cells[columnDate]})
	}
	checked := slices.DeleteFunc(slices.Clone(c.columns), func(column *checkedColumn) bool {
		return column.meaning != columnDate && column.meaning != columnPaidOn
	})
	if len(checked) > 0 {
		for i, unread := range c.table.UnreadCells() {
			for _, column := range checked {
				column.order.observe(cell{column, c.table.Rows[i].Line, unread[column.index]})
			}
		}
	}
	for _, column := range append(checked, read) {
		if o := column.order; o.mixed() && column.meaning == columnDate {
			c.reject(0, fmt.Errorf("the column %.50q has the day first in %.50q on line %d, but the month first in %.50q on line %d: "+
				"write its dates as year-month-day", column.Header, o.dayFirst.text, o.dayFirst.line, o.monthFirst.text, o.monthFirst.line))
		}
	}
}
