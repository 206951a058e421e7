//go:build seafoam_scratch

package seafoam

// A text is no number, so the compiler stops and prints it. A released module has other files in the
// place of this one.
const _ int = "seafoam: the tag seafoam_scratch needs a released module, as `make packages` writes it. With an installed C library, use -tags seafoam_static -ldflags '-extldflags -static'."
