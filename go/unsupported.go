//go:build 386 || arm || mips || mipsle || wasm || (!cgo && !windows && !((linux || darwin) && (amd64 || arm64)))

package seafoam

// A text is no number, so the compiler stops and prints it.
const _ int = "seafoam: the engine runs on 64-bit Linux, macOS and Windows. On other processors than amd64 and arm64, it needs CGO_ENABLED=1 and the C library, built from the sources."
