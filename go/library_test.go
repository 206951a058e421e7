package seafoam_test

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"seafoam.internal/seafoam"
)

// sharedLibrary is the content of the library that the tests use: `make -C go` puts its folder first.
func sharedLibrary(t *testing.T) string {
	t.Helper()
	folder, _, _ := strings.Cut(os.Getenv("LD_LIBRARY_PATH"), ":")
	if folder == "" {
		folder = filepath.Join("..", "target", "release")
	}
	return string(must1(os.ReadFile(filepath.Join(folder, seafoam.LibraryName())))(t))
}

func TestTheLibraryInTheProgram(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("SKIP: other systems have other folders")
	}
	library := sharedLibrary(t)
	cache, temporary := t.TempDir(), t.TempDir()
	t.Setenv("XDG_CACHE_HOME", cache)
	t.Setenv("TMPDIR", temporary)
	load := func(fromFile bool) {
		t.Helper()
		if version := must1(seafoam.LoadEmbedded(library, "sum", fromFile))(t); version != seafoam.Version() {
			t.Errorf("its version is %q", version)
		}
	}
	must(t, os.Chmod(cache, 0o777))
	load(false)
	if left := must1(os.ReadDir(cache))(t); len(left) > 0 {
		t.Errorf("it has used a cache that other users can change: %v", left)
	}

	must(t, os.Chmod(cache, 0o700))
	load(false)
	file := filepath.Join(cache, "seafoam", "sum", seafoam.LibraryName())
	if !strings.Contains(string(must1(os.ReadFile("/proc/self/maps"))(t)), file) {
		t.Error("the process does not share the pages of the cached file")
	}
	first := must1(os.Stat(file))(t)
	load(true)
	if !os.SameFile(first, must1(os.Stat(file))(t)) {
		t.Error("the file was written twice")
	}

	must(t, os.Remove(file)) // it is loaded, so its content must stay
	must(t, os.WriteFile(file, []byte(strings.Repeat("x", len(library))), 0o600))
	load(false)
	if string(must1(os.ReadFile(file))(t)) != library {
		t.Error("another content was not replaced")
	}
	if names := must1(os.ReadDir(filepath.Dir(file)))(t); len(names) != 1 {
		t.Errorf("the folder contains %v", names)
	}

	t.Setenv("XDG_CACHE_HOME", "")
	t.Setenv("HOME", "")
	load(true)
	if left := must1(os.ReadDir(temporary))(t); len(left) > 0 {
		t.Errorf("temporary files are left: %v", left)
	}
	if _, err := seafoam.LoadEmbedded("no library", "other", false); err == nil {
		t.Error("loaded a text")
	}
}
