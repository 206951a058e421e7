// Command relocate gives an unpacked copy of the released module an import path that the go command
// can resolve. A library needs this, because a replace line has no effect on the programs that import it.
//
// Run it in the folder of the copy:
//
//	go run ./cmd/relocate                        the copy becomes a part of the module around it
//	go run ./cmd/relocate example.com/seafoam    the copy stays a module, to be published at this address
package main

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
)

var (
	moduleLine = regexp.MustCompile(`(?m)^\s*module\s+"?([^\s"]+)`)
	modulePath = regexp.MustCompile(`^[\w~-]+(\.[\w~-]+)+(/[\w.~-]+)*$`)
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "relocate:", err)
		os.Exit(1)
	}
}

func run(arguments []string) error {
	if len(arguments) > 1 || (len(arguments) == 1 && !modulePath.MatchString(arguments[0])) {
		return fmt.Errorf("%q is not accepted: pass nothing, or one module path such as example.com/seafoam", arguments)
	}
	before, err := moduleOf(".")
	if _, lacking := os.Stat("SHA256SUMS"); err != nil || lacking != nil {
		return errors.New("run this in the folder of an unpacked release, which has go.mod and SHA256SUMS")
	}
	if len(arguments) == 1 {
		return rename(before, arguments[0])
	}
	after, err := pathInOuterModule()
	if err != nil {
		return err
	}
	if err := rename(before, after); err != nil {
		return err
	}
	return errors.Join(os.Remove("go.mod"), os.Remove("go.sum"))
}

// moduleOf returns the path that the go.mod of a folder declares.
func moduleOf(folder string) (string, error) {
	name := filepath.Join(folder, "go.mod")
	text, err := os.ReadFile(name)
	if err != nil {
		return "", err
	}
	found := moduleLine.FindSubmatch(text)
	if found == nil {
		return "", fmt.Errorf("%s has no module line", name)
	}
	return string(found[1]), nil
}

// pathInOuterModule returns the import path that the current folder would have without its go.mod.
func pathInOuterModule() (string, error) {
	folder, err := os.Getwd()
	if err != nil {
		return "", err
	}
	for below := ""; folder != filepath.Dir(folder); {
		below, folder = path.Join(filepath.Base(folder), below), filepath.Dir(folder)
		if module, err := moduleOf(folder); !errors.Is(err, fs.ErrNotExist) {
			return path.Join(module, below), err
		}
	}
	return "", errors.New("this folder is in no other module: move it into yours, or pass a module path")
}

// rename replaces the module path in all sources.
func rename(before, after string) error {
	err := filepath.WalkDir(".", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || (filepath.Ext(name) != ".go" && name != "go.mod") {
			return err
		}
		text, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		return os.WriteFile(name, bytes.ReplaceAll(text, []byte(before), []byte(after)), 0o644)
	})
	if err == nil {
		fmt.Printf("Import %q, and run `go mod tidy`.\n", after)
	}
	return err
}
