//go:build seafoam_scratch

// Package scratch makes a program static, and links the engine into it. In a released module, this
// folder has the engine as an object file for each platform.
package scratch

// #cgo LDFLAGS: -static -lgcc_eh -lutil -lrt -lpthread -lm -ldl
import "C"
