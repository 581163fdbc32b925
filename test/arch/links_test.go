package arch

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

// Links in Markdown files must point to existing files and headings. So must paths such as docs/README.md in other files,
// for example in help texts and alert rules, and the titles that they cite. External URLs and Go test files are not checked.
func TestDocumentationHasNoBrokenLinks(t *testing.T) {
	links := newLinkChecker(os.DirFS(root))
	walk(t, ".", func(name string) {
		if strings.HasSuffix(name, "_test.go") {
			return // Tests contain made-up file names.
		}
		for _, target := range links.broken(t, name) {
			t.Errorf("%s refers to %s, which does not exist", name, target)
		}
	})
}

// The manual's index lists its folders, and each folder's index lists its pages.
func TestDocumentationIndexesListEveryPage(t *testing.T) {
	walk(t, "docs", func(name string) {
		if path.Ext(name) != ".md" || name == "docs/README.md" || within(name, "docs/examples") {
			return
		}
		dir := path.Dir(name)
		if path.Base(name) == "README.md" {
			dir = path.Dir(dir)
		}
		index, link := path.Join(dir, "README.md"), strings.TrimPrefix(name, dir+"/")
		if !strings.Contains(readText(t, path.Join(root, index)), "("+link+")") {
			t.Errorf("%s does not list %s", index, link)
		}
	})
}

func TestBrokenLinksAreDetected(t *testing.T) {
	const page = "# A member's `eth_call`\n## Twice\n## Twice\n<a id=\"old\"></a>\n```sh\n# comment\n```\n"
	for _, c := range []struct{ name, text, broken string }{
		{"README.md", "[a](docs/PAGE.md#a-members-eth_call) [b](docs/PAGE.md#twice-1) [c](docs/PAGE.md#old)", "docs/PAGE.md#old"},
		{"README.md", "# Top\n[a](#top) [b](docs/) [c](https://example.com/x) `f[0](x)`", ""},
		{"README.md", "[two\nlines](PAGE.md) ![image](gone.png \"title\") [a](#gone)", "PAGE.md gone.png #gone"},
		{"README.md", "[label]: docs/PAGE.md#twice-2", "docs/PAGE.md#twice-2"},
		{"docs/OTHER.md", "[`code`](PAGE.md#comment)", "PAGE.md#comment"},
		{"cmd/help.go", `"See docs/PAGE.md#twice, or PAGE.md."`, ""},
		{"cmd/help.go", `"See\ndocs/GONE.md, or PAGE.md#gone."`, "docs/GONE.md PAGE.md#gone"},
		{"cmd/help.go", `"See \"Twice\" in docs/PAGE.md, or \"Long gone\" in docs/PAGE.md"`, "docs/PAGE.md#long-gone"},
		{"alerts.yml", "url: " + repositoryURL + "docs/PAGE.md#gone", "docs/PAGE.md#gone"},
		{"cmd/help.go", "// https://example.com/docs/SPEC.md", ""},
	} {
		files := fstest.MapFS{"docs/PAGE.md": {Data: []byte(page)}, c.name: {Data: []byte(c.text)}}
		if got := strings.Join(newLinkChecker(files).broken(t, c.name), " "); got != c.broken {
			t.Errorf("%s containing %q: broken links are %q, want %q", c.name, c.text, got, c.broken)
		}
	}
}

const repositoryURL = "https://github.com/tallystick/tallystick/blob/main/"

var (
	fencedCode      = regexp.MustCompile("(?ms)^ *```.*?^ *```")
	inlineCode      = regexp.MustCompile("`[^`]*`")
	markdownLink    = regexp.MustCompile(`(?m)(?:\]\(|^\[[^\]\n]+\]: +)([^\s)]+)`)
	markdownHeading = regexp.MustCompile(`(?m)^#+ +(.+)$`)
	notInAnchor     = regexp.MustCompile(`[^\pL\pN_ -]`)
	// pageMention also matches whole URLs, so that their paths are not mistaken for local pages.
	pageMention = regexp.MustCompile(`(https?://\S+|(?:docs/[\w/-]+|[A-Z]+)\.md\b(?:#[\w-]+)?)`)
	// citedTitle matches `"Title" in docs/PAGE.md`. Within a string literal, the quotation marks can be escaped.
	citedTitle = regexp.MustCompile(`"([A-Z][\w ,'.-]*)\\?" in (docs/[\w/-]+\.md)`)
)

type linkChecker struct {
	files   fs.FS
	anchors map[string][]string // cached by page
}

func newLinkChecker(files fs.FS) linkChecker {
	return linkChecker{files, map[string][]string{}}
}

// broken returns the references in a file whose target file or anchor does not exist.
func (c linkChecker) broken(t *testing.T, name string) (broken []string) {
	t.Helper()
	data, err := fs.ReadFile(c.files, name)
	if err != nil {
		t.Fatal(err)
	}
	text := string(data)
	pattern := markdownLink
	dirs := []string{path.Dir(name)}
	switch {
	case path.Ext(name) == ".md":
		text = inlineCode.ReplaceAllString(fencedCode.ReplaceAllString(text, ""), "")
	case strings.Contains(text, ".md") && !strings.Contains(text, "\x00"):
		text, pattern = strings.ReplaceAll(text, repositoryURL, ""), pageMention
		for _, cited := range citedTitle.FindAllStringSubmatch(text, -1) {
			text += "\n" + cited[2] + "#" + anchorOf(cited[1])
		}
		dirs = append(dirs, ".", "docs")
	default:
		return nil
	}
	for _, match := range pattern.FindAllStringSubmatch(text, -1) {
		target := match[1]
		if strings.Contains(target, ":") {
			continue // An external URL.
		}
		file, anchor, _ := strings.Cut(target, "#")
		if file == "" {
			file = path.Base(name)
		}
		if !slices.ContainsFunc(dirs, func(dir string) bool { return c.exists(path.Join(dir, file), anchor) }) {
			broken = append(broken, target)
		}
	}
	return broken
}

func (c linkChecker) exists(name, anchor string) bool {
	if anchor == "" {
		_, err := fs.Stat(c.files, name)
		return err == nil
	}
	if c.anchors[name] == nil {
		page, err := fs.ReadFile(c.files, name)
		if err != nil {
			return false
		}
		c.anchors[name] = anchors(string(page))
	}
	return slices.Contains(c.anchors[name], anchor)
}

// anchors returns the anchors that GitHub derives from a page's headings. A hidden HTML anchor is not a valid target.
func anchors(page string) (ids []string) {
	page = fencedCode.ReplaceAllString(page, "")
	for _, match := range markdownHeading.FindAllStringSubmatch(page, -1) {
		base := anchorOf(match[1])
		id := base
		for n := 1; slices.Contains(ids, id); n++ {
			id = fmt.Sprintf("%s-%d", base, n)
		}
		ids = append(ids, id)
	}
	return ids
}

func anchorOf(heading string) string {
	return strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(heading), ""), " ", "-")
}
