package seafoam

import (
	"strings"
	"unsafe"
)

// function is a function of the C library, which include/seafoam.h and ffi-c/src/flat_*.rs document.
// `make bless` declares a variable for each one that the package uses: seafoamClusterSetTag is
// seafoam_cluster_set_tag.
type function struct {
	name string
	// Set by load.
	address uintptr
}

// functions contains every function of the C library that this package calls.
var functions []*function

func declare(name string) *function {
	made := &function{name: name}
	functions = append(functions, made)
	return made
}

// maxArguments is the highest number of arguments of a C function.
const maxArguments = 9

// call calls a function with integers and handles. A result with less than 64 bits is in the low bits of
// the returned value.
func (f *function) call(arguments ...uintptr) uintptr {
	var all [maxArguments]uintptr
	copy(all[:], arguments)
	return invoke(f.address, &all)
}

// callWithMemory calls a function with pointers to Go memory. Convert them in the list of arguments:
// uintptr(unsafe.Pointer(&value)). Only then does the memory stay valid until the function returns.
//
//go:uintptrescapes
func (f *function) callWithMemory(arguments ...uintptr) uintptr {
	var all [maxArguments]uintptr
	copy(all[:], arguments)
	return invoke(f.address, &all)
}

// try is callWithMemory for a function that can fail. It adds the last argument, which receives the error.
//
//go:uintptrescapes
func (f *function) try(first uintptr, others ...uintptr) error {
	return pass().word(others...).call(f, first)
}

// truth converts a bool for C.
func truth(value bool) uintptr {
	if value {
		return 1
	}
	return 0
}

// isTrue converts a bool of C, which is only one byte of the result.
func isTrue(result uintptr) bool { return uint8(result) != 0 }

// terminated returns a copy of a text that ends with a NUL byte, as C expects it. It rejects a text
// that contains one, because C would cut the text there.
func terminated(name, text string) (*byte, error) {
	if err := checkText(name, text); err != nil {
		return nil, err
	}
	return &append([]byte(text), 0)[0], nil
}

// printable is terminated for a message, in which it replaces what C does not accept.
func printable(text string) *byte {
	return &append([]byte(strings.ToValidUTF8(strings.ReplaceAll(text, "\x00", "?"), "?")), 0)[0]
}

// pointer converts an address outside of Go's memory, which the garbage collector does not move.
func pointer(address uintptr) unsafe.Pointer {
	return *(*unsafe.Pointer)(unsafe.Pointer(&address))
}

// readText copies a string of C. It returns an empty string for NULL.
func readText(address uintptr) string {
	if address == 0 {
		return ""
	}
	begin := (*byte)(pointer(address))
	length := 0
	for *(*byte)(unsafe.Add(unsafe.Pointer(begin), length)) != 0 {
		length++
	}
	return strings.Clone(unsafe.String(begin, length))
}

// readBytes copies bytes of C. Unlike make, append does not clear the new memory first.
func readBytes(address, length uintptr) []byte {
	if length == 0 {
		return []byte{} // the address may be 1, which must not become a pointer of Go
	}
	return append([]byte{}, unsafe.Slice((*byte)(pointer(address)), length)...)
}

// readTexts copies the strings of a list that a C object contains.
func readTexts(object uintptr, length, text *function) []string {
	return readList(object, length, func(index uintptr) string { return readText(text.call(object, index)) })
}

// readNodes copies the nodes of a list that a C object contains.
func readNodes(object uintptr, length, node *function) []*Node {
	return readList(object, length, func(index uintptr) *Node { return readNode(node.call(object, index)) })
}

// readList copies the items of a list that a C object contains. The result is never nil.
func readList[T any](object uintptr, length *function, read func(index uintptr) T) []T {
	items := make([]T, length.call(object))
	for index := range items {
		items[index] = read(uintptr(index))
	}
	return items
}

// takeText copies a string that the caller of C owns, and frees the original.
func takeText(address uintptr) string {
	defer seafoamStringFree.call(address)
	return readText(address)
}
