package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
)

// codeOrLink also matches code, so that what looks like a link in there is passed over.
var codeOrLink = regexp.MustCompile("(?s)```.*?```|`[^`]*`|" + `\]\([^\s)]+\)`)

// packaged reports whether both the archives and the Debian packages have a file beside their pages.
func packaged(name string) bool {
	return name == "README.md" || name == "docs" || strings.HasPrefix(name, "docs/")
}

func stagePages(source fs.FS, dir, url string) error {
	copyFile := func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() {
			return os.MkdirAll(filepath.Join(dir, name), 0o755)
		}
		data, err := fs.ReadFile(source, name)
		if err == nil && path.Ext(name) == ".md" {
			data, err = relink(source, name, data, url)
		}
		if err != nil {
			return err
		}
		return os.WriteFile(filepath.Join(dir, name), data, 0o644)
	}
	if err := fs.WalkDir(source, "docs", copyFile); err != nil {
		return err
	}
	return fs.WalkDir(source, "README.md", copyFile)
}

// relink points a page's links to url if their targets are not packaged.
func relink(source fs.FS, page string, text []byte, url string) ([]byte, error) {
	var missing []error
	text = codeOrLink.ReplaceAllFunc(text, func(match []byte) []byte {
		link, isLink := strings.CutPrefix(strings.TrimSuffix(string(match), ")"), "](")
		file, _, _ := strings.Cut(link, "#")
		target := path.Join(path.Dir(page), file)
		if !isLink || file == "" || strings.Contains(file, ":") || packaged(target) {
			return match
		}
		if _, err := fs.Stat(source, target); err != nil {
			missing = append(missing, fmt.Errorf("%s links to %s, which does not exist", page, link))
		}
		return []byte("](" + url + "/" + target + link[len(file):] + ")")
	})
	return text, errors.Join(missing...)
}
