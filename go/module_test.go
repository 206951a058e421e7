//go:build cgo

package seafoam_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"seafoam.internal/seafoam"
)

const strangersProgram = `package main

import (
	"context"
	"fmt"

	"seafoam.internal/seafoam"
)

func main() {
	cluster, err := seafoam.Start(context.Background(), seafoam.WithListenPort(0),
		seafoam.WithMulticastEnabled(false), seafoam.WithLogLevel(seafoam.LevelOff))
	if err != nil {
		panic(err)
	}
	defer cluster.Close()
	for event := range cluster.Events(context.Background(), seafoam.Initial()) {
		fmt.Print(seafoam.Version(), " ", event.Kind())
		break
	}
}
`

// A program that imports the package, with a go.mod that names no other module, loads the
// library, or is linked with the one that pkg-config knows.
func TestSlowAnotherModuleUsesThePackage(t *testing.T) {
	skipUnlessSlow(t)
	here := must1(filepath.Abs("."))(t)
	folder := t.TempDir()
	write := func(name, text string) { must(t, os.WriteFile(filepath.Join(folder, name), []byte(text), 0o600)) }
	write("go.mod", "module stranger\n\ngo 1.27\n\nrequire seafoam.internal/seafoam v0.0.0\n\n"+
		"replace seafoam.internal/seafoam => "+here+"\n")
	write("main.go", strangersProgram)
	// The folder with the library of `make -C go`, where the loader looks first.
	library, _, _ := strings.Cut(os.Getenv("LD_LIBRARY_PATH"), ":")
	template := func(name string) string {
		return string(must1(os.ReadFile(filepath.Join("..", "tools", "packaging", "c", name)))(t))
	}
	values := strings.NewReplacer("@LIBDIR@", library, "@INCLUDEDIR@", filepath.Join(here, "..", "include"),
		"@VERSION@", seafoam.Version(), "@STATIC_LIBS@", template("native-static-libs"), "@RUN_PATH@", "")
	for _, name := range []string{"seafoam.pc", "seafoam-static.pc"} {
		write(name, values.Replace(template(name+".in")))
	}
	for _, tags := range []string{"", "seafoam_pkgconfig", "seafoam_static"} {
		t.Run("tags="+tags, func(t *testing.T) {
			if _, err := exec.LookPath("pkg-config"); tags != "" && err != nil {
				t.Skip("SKIP: pkg-config is not installed")
			}
			if _, err := os.Stat(filepath.Join(library, "libseafoam.a")); tags == "seafoam_static" && err != nil {
				t.Skip("SKIP: there is no archive beside the library")
			}
			build := exec.Command("go", "build", "-tags", tags, "-o", "stranger", ".")
			build.Dir = folder
			build.Env = append(os.Environ(), "PKG_CONFIG_PATH="+folder, "GOFLAGS=", "GOWORK=off")
			if output, err := build.CombinedOutput(); err != nil {
				t.Fatalf("%v\n%s", err, output)
			}
			program := exec.Command(filepath.Join(folder, "stranger"))
			if tags == "seafoam_static" {
				program.Env = []string{"LD_LIBRARY_PATH="} // it needs no library
			}
			output := must1(program.CombinedOutput())(t)
			if string(output) != seafoam.Version()+" status" {
				t.Errorf("it says %q", output)
			}
		})
	}
}
