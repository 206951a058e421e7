package seafoam

import (
	"cmp"
	"slices"
	"sync"
	"unsafe"
)

// keptTextBytes is the maximum size of the texts whose memory is reused.
const keptTextBytes = 16 << 10

// arguments collects the arguments of one call, in memory that is reused, so that sending a
// message allocates nothing. Everything whose address C gets is reachable from here until the call
// returns. It is therefore on the heap, where the garbage collector does not move it.
type arguments struct {
	// The first word is for the handle.
	words [maxArguments]uintptr
	count int
	// The texts, each with a NUL byte at its end.
	buffer []byte
	// Earlier buffers of this call, which had no capacity for a further text.
	full    [][]byte
	list    []uintptr
	payload []byte
	// A seafoam_message, and the array of its headers.
	sent    [5]uintptr
	headers []uintptr
	result  uintptr
	second  uintptr
	failure uintptr
	problem error
}

var spareArguments = sync.Pool{New: func() any { return new(arguments) }}

// pass begins a list of arguments, which must be given to handle.callWith, handle.get or Map.call.
func pass() *arguments {
	a, _ := spareArguments.Get().(*arguments)
	a.count = 1
	return a
}

// word adds integers, or addresses that the caller keeps valid.
func (a *arguments) word(words ...uintptr) *arguments {
	a.count += copy(a.words[a.count:], words)
	return a
}

// text adds a copy of a text. The name is for the error if it contains a NUL byte.
func (a *arguments) text(name, text string) *arguments { return a.word(a.store(name, text)) }

// texts adds an array of texts and its length. A call can have one.
func (a *arguments) texts(name string, texts []string) *arguments {
	for _, text := range texts {
		a.list = append(a.list, a.store(name, text))
	}
	return a.word(uintptr(unsafe.Pointer(unsafe.SliceData(a.list))), uintptr(len(texts)))
}

// tags adds an array of names, an array of values and their length. A call cannot have texts as well.
func (a *arguments) tags(tags map[string]string) *arguments {
	a.list = slices.Grow(a.list, 2*len(tags))
	names, values := a.list[:0], a.list[len(tags):len(tags)]
	for name, value := range tags {
		a.problem = cmp.Or(a.problem, checkText("tags", name+"="+value))
		names, values = append(names, a.store("tags", name)), append(values, a.store("tags", value))
	}
	return a.word(uintptr(unsafe.Pointer(unsafe.SliceData(names))), uintptr(unsafe.Pointer(unsafe.SliceData(values))), uintptr(len(tags)))
}

// key adds a text that can contain any bytes, as bytes adds a payload.
func (a *arguments) key(key string) *arguments {
	return a.bytes(unsafe.Slice(unsafe.StringData(key), len(key)))
}

// bytes adds a payload and its length, without a copy. A call can have one.
func (a *arguments) bytes(payload []byte) *arguments {
	a.payload = payload
	return a.word(uintptr(unsafe.Pointer(unsafe.SliceData(payload))), uintptr(len(payload)))
}

// message adds a seafoam_message, without a copy of its payload. A call cannot have bytes as well.
func (a *arguments) message(payload []byte, headers map[string]string) *arguments {
	a.payload = payload
	for name, value := range headers {
		a.headers = append(a.headers, a.store("headers", name), a.store("headers", value))
	}
	a.sent = [...]uintptr{
		unsafe.Sizeof(a.sent), uintptr(unsafe.Pointer(unsafe.SliceData(payload))), uintptr(len(payload)),
		uintptr(unsafe.Pointer(unsafe.SliceData(a.headers))), uintptr(len(headers)),
	}
	return a.word(uintptr(unsafe.Pointer(&a.sent)))
}

// store copies a text, and returns the address of the copy.
func (a *arguments) store(name, text string) uintptr {
	if a.problem == nil {
		a.problem = checkText(name, text)
	}
	if len(a.buffer)+len(text) >= cap(a.buffer) {
		a.full = append(a.full, a.buffer)
		a.buffer = make([]byte, 0, 2*cap(a.buffer)+len(text)+1)
	}
	at := len(a.buffer)
	a.buffer = append(append(a.buffer, text...), 0)
	return uintptr(unsafe.Pointer(&a.buffer[at]))
}

func (a *arguments) recycle() {
	if cap(a.buffer) <= keptTextBytes {
		*a = arguments{buffer: a.buffer[:0], list: a.list[:0], headers: a.headers[:0]}
		spareArguments.Put(a)
	}
}

// call passes the arguments between a handle and the place for the error, and recycles them.
func (a *arguments) call(f *function, handle uintptr) error {
	defer a.recycle()
	return a.invoke(f, handle)
}

// get is call for a function that stores one result.
func (a *arguments) get(f *function, handle uintptr) (uintptr, error) {
	defer a.recycle()
	err := a.word(uintptr(unsafe.Pointer(&a.result))).invoke(f, handle)
	return a.result, err
}

// getTwo is call for a function that stores two results.
func (a *arguments) getTwo(f *function, handle uintptr) (first, second uintptr, err error) {
	defer a.recycle()
	err = a.word(uintptr(unsafe.Pointer(&a.result)), uintptr(unsafe.Pointer(&a.second))).invoke(f, handle)
	return a.result, a.second, err
}

func (a *arguments) invoke(f *function, handle uintptr) error {
	if a.problem != nil {
		return a.problem
	}
	a.words[0], a.words[a.count] = handle, uintptr(unsafe.Pointer(&a.failure))
	code := invoke(f.address, &a.words)
	return toError(code, a.failure)
}
