package tomlfile

import (
	"bytes"

	"github.com/pelletier/go-toml/v2/unstable"
)

// Statement is a table header, an assignment or a comment line, as a range of whole lines. The range includes
// the blank lines that follow it.
type Statement struct {
	Start, End int  // byte offsets
	Comment    bool // a line that contains only a comment
	Element    bool // a header such as [[key]], which starts an element of a top-level array
}

// Statements splits UTF-8 text into consecutive statements, so that a caller can edit it without reformatting it.
// If the text has a syntax error, the last statement extends to the end of the text.
func Statements(text []byte) []Statement {
	var all []Statement
	parser := unstable.Parser{KeepComments: true}
	for parser.Reset(text); parser.NextExpression(); {
		node := parser.Expression()
		s, offset := Statement{End: len(text), Comment: node.Kind == unstable.Comment}, node.Raw.Offset
		if !s.Comment {
			name := node.Key()
			name.Next()
			offset, s.Element = name.Node().Raw.Offset, node.Kind == unstable.ArrayTable && name.IsLast()
		}
		if len(all) > 0 {
			s.Start = bytes.LastIndexByte(text[:offset], '\n') + 1
			all[len(all)-1].End = s.Start
		}
		all = append(all, s)
	}
	return all
}
