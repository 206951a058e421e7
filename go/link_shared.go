//go:build !cgo || !(seafoam_static || seafoam_pkgconfig || seafoam_scratch)

package seafoam

// isLinked reports whether the linker has connected the program with the C library. Otherwise, the
// package loads the shared library itself.
const isLinked = false

func findLinked(string) uintptr { return 0 }
