package main

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path"
	"slices"
	"strings"
)

// A mutation is a line of the table, whose header describes the format.
type mutation struct {
	line                       int
	file, function, verb, code string
}

func (m mutation) String() string {
	return fmt.Sprintf("%s %s: %s %s", m.file, m.function, m.verb, m.code)
}

func readMutations(name string) (mutations []mutation, err error) {
	text, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	file := ""
	for i, line := range strings.Split(string(text), "\n") {
		switch fields := strings.Fields(line); {
		case len(fields) == 0 || strings.HasPrefix(fields[0], "#"):
		case len(fields) == 1:
			file = fields[0]
		default:
			mutations = append(mutations, mutation{i + 1, file, fields[0], fields[1], strings.Join(fields[2:], " ")})
		}
	}
	return mutations, nil
}

// An insertion adds text at an offset of a source file. Mutations only insert, so they can be nested.
type insertion struct {
	offset int
	text   string
}

// support is the file that is added to each mutated package.
const support = `package %s

import "os"

var mutation = os.Getenv(%q)

func nilIf[T any](active bool, pointer *T) *T {
	if active {
		return nil
	}
	return pointer
}
`

// mutatedSources returns the content of each changed or added file.
func mutatedSources(mutations []mutation) (map[string]string, error) {
	sources, insertions := map[string]string{}, map[string][]insertion{}
	for _, m := range mutations {
		source, err := os.ReadFile(m.file)
		if err != nil {
			return nil, err
		}
		added, err := m.insertions(string(source))
		if err != nil {
			return nil, fmt.Errorf("%s:%d: %s: %w", table, m.line, m, err)
		}
		sources[m.file], insertions[m.file] = string(source), append(insertions[m.file], added...)
	}
	for file, list := range insertions {
		slices.SortStableFunc(list, func(a, b insertion) int { return cmp.Compare(b.offset, a.offset) })
		for _, in := range list {
			sources[file] = sources[file][:in.offset] + in.text + sources[file][in.offset:]
		}
		dir := path.Dir(file)
		sources[dir+"/mutation.go"] = fmt.Sprintf(support, path.Base(dir), variable)
	}
	return sources, nil
}

func (m mutation) insertions(source string) ([]insertion, error) {
	start, end, err := bodyOf(source, m.function)
	if err != nil {
		return nil, err
	}
	active := fmt.Sprintf(`(mutation == "%d")`, m.line)
	if m.verb == "first" {
		return []insertion{{start, fmt.Sprintf("if %s { %s };", active, m.code)}}, nil
	}
	around, ok := map[string][2]string{
		"true":  {"(" + active + " || ", ")"},
		"false": {"(!" + active + " && ", ")"},
		"skip":  {"if !" + active + " { ", " }"},
		"nil":   {"nilIf(" + active + ", ", ")"},
	}[m.verb]
	if !ok {
		return nil, fmt.Errorf("unknown verb %q", m.verb)
	}
	code := m.code
	from := 0
	to := len(m.code)
	if before, rest, marked := strings.Cut(m.code, "«"); marked {
		part, after, _ := strings.Cut(rest, "»")
		code = before + part + after
		from = len(before)
		to = len(before + part)
	}
	if n := strings.Count(source[start:end], code); n != 1 {
		return nil, fmt.Errorf("the function contains the code %d times instead of once: update the table", n)
	}
	at := start + strings.Index(source[start:end], code)
	return []insertion{{at + from, around[0]}, {at + to, around[1]}}, nil
}

// bodyOf returns the offsets of a function's body, without its braces.
func bodyOf(source, function string) (start, end int, err error) {
	file, err := parser.ParseFile(token.NewFileSet(), "", source, 0)
	if err != nil {
		return 0, 0, err
	}
	for _, declaration := range file.Decls {
		if f, ok := declaration.(*ast.FuncDecl); ok && f.Name.Name == function {
			return int(f.Body.Lbrace-file.FileStart) + 1, int(f.Body.Rbrace - file.FileStart), nil
		}
	}
	return 0, 0, fmt.Errorf("the file has no function %s: update the table", function)
}
