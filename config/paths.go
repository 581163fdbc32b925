package config

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tallystick/tallystick/internal/localpath"
)

// pathSetting defines the setting of an optional file or directory. Show hides the password of a URL that was given instead.
// CheckPaths or unsafePaths must check the setting.
func pathSetting(name, doc, want string, field *string) setting {
	s := text(name, "", doc, want, field, plainPath)
	s.show = func() string { return tomlString(WithoutPassword(*field)) }
	return s
}

// accessLog defines the directory of the access log. It cannot be empty, so that an unset variable does not turn the log off.
func accessLog(name, doc string, field *string) setting {
	s := text(name, AccessLogDir, doc, `the path of a directory, or "off"`, field, func(s string) bool { return s != "" && plainPath(s) })
	s.show = func() string { return tomlString(WithoutPassword(*field)) }
	return s
}

// CheckPaths returns an error if a file that the node needs in order to start is missing because its path is not
// local. Call it before opening the files, because the error of that attempt would repeat a URL's password.
func (c Config) CheckPaths(home string) error {
	var problems []error
	check := func(key, path string) {
		if err := localpath.CheckUnlessExists(home, path); err != nil {
			problems = append(problems, fmt.Errorf("%s %w", key, err))
		}
	}
	check("rpc.tls_cert", c.RPC.TLSCert)
	check("rpc.tls_key", c.RPC.TLSKey)
	check("rpc.keys_file", c.RPC.KeysFile)
	check("webhooks.file", c.Webhooks.File)
	check("log.access", c.Log.Access)
	if c.Explorer.Listen != "" {
		check("explorer.keys_file", c.Explorer.KeysFile)
	}
	return errors.Join(problems...)
}

// unsafePaths finds the other paths that are not local, none of which prevents a node from starting.
func (c Config) unsafePaths(home string) (found []UnsafeSetting) {
	add := func(key string, closes Service, err error) {
		if e, ok := errors.AsType[*localpath.Error](err); ok {
			found = append(found, UnsafeSetting{Key: key, Closes: closes, Problem: e.Problem, Remedy: e.Remedy})
		}
	}
	add("storage.archive", ServiceArchive, localpath.Check(home, c.Storage.Archive))
	if c.Explorer.Listen != "" {
		add("explorer.database", ServiceExplorer, CheckDatabase(home, c.Explorer.Database))
		add("explorer.address_book", ServiceAddressBook, localpath.CheckUnlessExists(home, c.Explorer.AddressBook))
	}
	return found
}

// switchWords are values of log.access that are probably not meant as directories.
var switchWords = []string{"off", "on", "none", "null", "no", "yes", "false", "true", "0", "1", "disable", "disabled", "enabled", "stderr", "stdout", "-"}

// ambiguousAccessLog finds an access log whose directory is named like a switch or a stream.
func (c Config) ambiguousAccessLog() []UnsafeSetting {
	dir := c.Log.Access
	if dir == AccessLogOff || !slices.Contains(switchWords, strings.ToLower(strings.TrimSpace(dir))) {
		return nil
	}
	return []UnsafeSetting{{
		Key: "log.access", Problem: fmt.Sprintf("= %q names a directory", dir),
		Remedy: fmt.Sprintf("write %q to turn the log off, or %q to keep that directory", AccessLogOff, "./"+dir),
	}}
}
