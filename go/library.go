package seafoam

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"unsafe"
)

// libraryVariable is the environment variable with the path of a library to use instead of the one in
// the program.
const libraryVariable = "SEAFOAM_LIBRARY"

// libraryName is the file name of the shared library, and installedName the one under which the loader of
// the system finds an installed library.
var libraryName, installedName = func() (string, string) {
	switch runtime.GOOS {
	case "windows":
		return "seafoam.dll", "" // Windows would also look for it in the current folder
	case "darwin":
		return "libseafoam.dylib", "libseafoam.dylib"
	default:
		return "libseafoam.so", "libseafoam.so.0"
	}
}()

// load finds the functions of the C library, at the first call. Unless the program was linked with the
// library, it loads the shared library: the one that the environment names, the one in the program, or
// one that was installed or built in the repository.
var load = sync.OnceValue(func() error {
	path := os.Getenv(libraryVariable)
	var err error
	switch {
	case unsafe.Sizeof(uintptr(0)) != 8:
		err = errors.New("the package needs a 64-bit system, not " + runtime.GOARCH)
	case isLinked:
		err = findFunctions(findLinked)
	case path != "":
		if err = use(openLibrary(path)); err != nil {
			err = fmt.Errorf("%s = %s cannot be used: %w", libraryVariable, path, err)
		}
	case embedded != "":
		if err = use(openEmbedded()); err != nil {
			err = fmt.Errorf("the library in the program cannot be used: %w", err)
		}
	default:
		err = useLocal()
	}
	if err != nil {
		return &Error{Code: ErrInternal, Message: err.Error()}
	}
	language := append([]byte("go "+strings.TrimPrefix(runtime.Version(), "go")), 0)
	return seafoamSetLanguage.try(uintptr(unsafe.Pointer(&language[0])))
})

// findFunctions sets the addresses of all functions.
func findFunctions(find func(name string) uintptr) error {
	var missing []string
	for _, each := range functions {
		if each.address = find(each.name); each.address == 0 {
			missing = append(missing, each.name)
		}
	}
	if missing != nil {
		const another = "the library is of another version than the package: it lacks %d functions, such as %s"
		return fmt.Errorf(another, len(missing), missing[0])
	}
	return nil
}

// use finds the functions in the result of openLibrary.
func use(library uintptr, err error) error {
	if err != nil {
		return err
	}
	return findFunctions(func(name string) uintptr { return findFunction(library, name) })
}

// useLocal uses an installed library, or else the one that was built in the repository.
func useLocal() error {
	var problems []string
	// The loader looks for the first one in LD_LIBRARY_PATH, the rpath of the program and the folders of the
	// system.
	for _, path := range []string{installedName, builtLibrary()} {
		if path == "" {
			continue
		}
		err := use(openLibrary(path))
		if err == nil {
			return nil
		}
		problems = append(problems, err.Error())
	}
	return fmt.Errorf("this copy of the package contains no library for %s/%s. Use a released version of the module, "+
		"or run `cargo build --release -p seafoam-ffi` in the repository, or set %s to the path of %s (%s)",
		runtime.GOOS, runtime.GOARCH, libraryVariable, libraryName, strings.Join(problems, "; "))
}

// builtLibrary returns the path of the library in the repository from which this package was compiled.
// It returns an empty string if there is none.
func builtLibrary() string {
	_, source, _, _ := runtime.Caller(0)
	path := filepath.Join(filepath.Dir(source), "..", "target", "release", libraryName)
	if _, err := os.Stat(path); err != nil || !filepath.IsAbs(source) { // relative with -trimpath
		return ""
	}
	return path
}
