// This file keeps "go test" from reporting a cached pass after an external node or a custom strategy has changed.
//
// Go reruns a test if a file that the test process has accessed changes. Only the peerster program needs these files, so
// the client accesses them too. Errors are ignored here because the program reports the files that it cannot read.

package peerster

import (
	"flag"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// untrackedDirectories can be large and contain no files that the user edits.
var untrackedDirectories = []string{".git", ".venv", "venv", "node_modules", "__pycache__"}

var relativeImport = regexp.MustCompile(`\b(?:from|import|require)[\s(]*["'](\.[^"'\n]*)["']`)

// scriptExtension matches the extension with which TypeScript code imports a .ts, .mts or .cts file.
var scriptExtension = regexp.MustCompile(`\.([cm]?)js$`)

// isCacheableTest reports whether "go test" is recording the files that this process accesses.
func isCacheableTest() bool {
	log := flag.Lookup("test.testlogfile")
	return log != nil && log.Value.String() != ""
}

// trackDirectory makes the cached test result depend on the files in a directory and its subdirectories.
func trackDirectory(directory string) {
	if directory == "" || !isCacheableTest() {
		return
	}
	files := os.DirFS(directory)
	_ = fs.WalkDir(files, ".", func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() && slices.Contains(untrackedDirectories, filepath.Base(path)) {
			return fs.SkipDir
		}
		_, _ = fs.Stat(files, path) // Listing the directory does not record the target of a symbolic link.
		return nil
	})
}

// trackStrategy makes the cached test result depend on a custom strategy and on the files that it imports.
func trackStrategy(strategy string) {
	if isCustomStrategy(strategy) && isCacheableTest() {
		path, _, _ := strings.Cut(strategy, "?") // The strategy's parameters follow the path.
		trackModule(path, map[string]bool{})
	}
}

// trackModule reads a TypeScript or JavaScript module and every file that its relative imports can refer to.
func trackModule(path string, visited map[string]bool) {
	if visited[path] {
		return
	}
	visited[path] = true
	source, _ := os.ReadFile(path)
	for _, match := range relativeImport.FindAllStringSubmatch(string(source), -1) {
		imported := filepath.Join(filepath.Dir(path), match[1])
		trackModule(scriptExtension.ReplaceAllString(imported, ".${1}ts"), visited)
		for _, suffix := range []string{"", ".ts", ".js", ".json", "/index.ts", "/index.js"} {
			trackModule(imported+suffix, visited)
		}
	}
}
