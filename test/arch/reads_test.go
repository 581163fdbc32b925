package arch

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path"
	"regexp"
	"strings"
	"testing"
)

// unlimitedRead matches the calls that read a file, or open it for reading, without a size limit.
var unlimitedRead = regexp.MustCompile(`^(os\.(ReadFile|Open|OpenFile|OpenInRoot|OpenRoot|NewFile)|fs\.ReadFile|io\.ReadAll|ioutil\.\w+)$|` +
	`\.(LoadX509KeyPair|ServeTLS|ListenAndServeTLS|ReadInConfig|MergeInConfig|LoadFilePV\w*|LoadOrGen\w+|` +
	`LoadNodeKey|GenesisDocFromFile|DefaultGenesisDocProviderFunc|DefaultNewNode)$|` +
	`^(pgx|pgxpool|pgconn)\.(ParseConfig|Connect|New)$`)

// reviewedReads lists the functions that may read without a size limit, each with the reason why that is safe.
var reviewedReads = map[string]string{
	"cmd/internal/homeowner.enter":       "lists directories, and reads no file",
	"cmd/internal/homeowner.walk":        "lists directories, and reads no file",
	"node/monitor/statesize.memoryLimit": "the kernel generates these files, which have a few lines",
	"internal/textfile.Read":             "it is the shared reader",

	"client.hasRecords":                    "it opens a directory",
	"client.openSocket":                    "it reads from memory",
	"wallet/payfile.Read":                  "it streams up to MaxFileBytes",
	"wallet/payrun.readJournalEntries":     "it reads one line of at most maxLineBytes at a time",
	"wallet/payrun.readJournalHeader":      "it reads one line of at most maxLineBytes",
	"cmd/tally.readPassphraseFile":         "it stops after one line of at most maxPassphraseBytes",
	"internal/atomicfile.SyncDir":          "it opens a directory",
	"explorer/store.parsePostgresURL":      "it checks the sizes first",
	"node.readMempool":                     "it streams up to mempool.max_bytes",
	"node/comet/amend.decodeBlock":         "it reads the parts, in memory, of a block that this node has precommitted",
	"node/comet/screen.checkParts":         "it reads from memory",
	"node/comet/wal.openFile":              "its readers hold at most windowBytes of the file",
	"node/control.withAddress":             "it opens a directory",
	"node/setup/genesis.copyState":         "it streams a regular file",
	"node/storage/archive.blockFiles":      "it opens a directory",
	"node/storage/archive.readManifest":    "it streams values of at most maxValueBytes, and keeps only valid, consecutive ranges",
	"node/storage/archive.read":            "it streams messages of at most maxMessageBytes",
	"node/storage/backup.hashFile":         "it streams a regular file",
	"node/storage/backupcheck.checkFooter": "it reads a footer of fixed size",
	"node/storage/checkpoint.copyFile":     "it streams a regular file",
	"node/storage/snapshot.OpenFile":       "it streams entries through readEntry",
	"node/storage/snapshot.readEntry":      "it checks the entry's size first",
	"rpc/accesslog.prepare":                "it reads one byte",
	"tools/recovery.ImportSnapshot":        "it streams entries through readEntry",
	"tools/successor.transactions":         "it reads from memory",
	"rpc/apikey.tryEdit":                   "it opens the file to identify it and to append",
	"rpc/jsonrpc.receive":                  "its source is an io.LimitedReader",
}

// unlimitedReads returns the calls in a declaration that read without a limit.
func unlimitedReads(declaration ast.Node) (found []string) {
	limited := map[ast.Expr]bool{}
	ast.Inspect(declaration, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.CallExpr:
			switch types.ExprString(n.Fun) {
			case "io.ReadAll":
				limited[n.Fun] = strings.HasPrefix(types.ExprString(n.Args[0]), "io.LimitReader(")
			case "os.OpenFile":
				limited[n.Fun] = strings.Contains(types.ExprString(n.Args[1]), "os.O_WRONLY")
			}
		case *ast.SelectorExpr:
			if name := types.ExprString(n); unlimitedRead.MatchString(name) && !limited[n] {
				found = append(found, name)
			}
		}
		return true
	})
	return found
}

func TestProductionCodeReadsFilesWithASizeLimit(t *testing.T) {
	used := map[string]bool{}
	for _, s := range sources(t, ".", parser.SkipObjectResolution) {
		dir := path.Dir(s.path)
		if s.test || within(dir, "test") || within(dir, "docs") || forTests(dir) {
			continue
		}
		for _, declaration := range s.syntax.Decls {
			name := dir
			if function, ok := declaration.(*ast.FuncDecl); ok {
				name += "." + function.Name.Name
			}
			for _, call := range unlimitedReads(declaration) {
				if used[name] = true; reviewedReads[name] == "" {
					t.Errorf("%s: %s uses %s: use textfile.Read, or explain the bound in reviewedReads", s.path, name, call)
				}
			}
		}
	}
	for name := range reviewedReads {
		if !used[name] {
			t.Errorf("%s no longer reads without a limit: remove it from reviewedReads", name)
		}
	}
}

func TestReadsWithoutASizeLimitAreDetected(t *testing.T) {
	for code, want := range map[string]int{
		"os.ReadFile(p)": 1, "use(os.ReadFile)": 1, "os.Open(p)": 1, "os.OpenFile(p, os.O_RDWR, 0)": 1, "io.ReadAll(os.Stdin)": 1,
		"tls.LoadX509KeyPair(c, k)": 1, "v.ReadInConfig()": 1, "privval.LoadFilePV(k, s)": 1, "types.GenesisDocFromFile(p)": 1,
		"textfile.Read(p, 1)": 0, "os.OpenFile(p, os.O_WRONLY, 0)": 0, "io.ReadAll(io.LimitReader(r, 1))": 0,
	} {
		expression, err := parser.ParseExprFrom(token.NewFileSet(), "", code, 0)
		if err != nil {
			t.Fatal(err)
		}
		if got := unlimitedReads(expression); len(got) != want {
			t.Errorf("%s: found %v, want %d", code, got, want)
		}
	}
}
