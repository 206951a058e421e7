//go:build cgo && !windows

package seafoam

/*
#cgo linux LDFLAGS: -ldl
#cgo seafoam_scratch CFLAGS: -DSEAFOAM_SCRATCH
#include <dlfcn.h>
#include <stdint.h>
#include <stdlib.h>

typedef uintptr_t word;
typedef word (*function)(word, word, word, word, word, word, word, word, word);

// The function ignores arguments that it does not have.
static word call(word address, word a, word b, word c, word d, word e, word f, word g, word h, word i) {
  return ((function)address)(a, b, c, d, e, f, g, h, i);
}

// The message of an error belongs to the thread, so it is read in the same call.
static void *open_library(const char *path, const char **message) {
#ifdef SEAFOAM_SCRATCH // the linker would warn of dlopen
  *message = "a static program loads no library";
  return NULL;
#else
  void *library = dlopen(path, RTLD_NOW | RTLD_LOCAL);
  *message = library == NULL ? dlerror() : NULL;
  return library;
#endif
}
*/
import "C"

import (
	"errors"
	"unsafe"
)

func invoke(address uintptr, a *[maxArguments]uintptr) uintptr {
	return uintptr(C.call(C.word(address), C.word(a[0]), C.word(a[1]), C.word(a[2]), C.word(a[3]), C.word(a[4]),
		C.word(a[5]), C.word(a[6]), C.word(a[7]), C.word(a[8])))
}

// openLibrary loads a shared library for the rest of the process's life.
func openLibrary(path string) (handle uintptr, err error) {
	text := C.CString(path)
	defer C.free(unsafe.Pointer(text))
	var message *C.char
	if library := C.open_library(text, &message); library != nil {
		return uintptr(library), nil
	}
	return 0, errors.New(C.GoString(message))
}

// findFunction returns the address of a function, or 0 if the library has none of this name.
func findFunction(library uintptr, name string) uintptr {
	text := C.CString(name)
	defer C.free(unsafe.Pointer(text))
	return uintptr(C.dlsym(pointer(library), text))
}
