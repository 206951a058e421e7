package seafoam

// The shared library for the platform of the program, and its SHA-256 in hexadecimal digits. Both are
// empty in the repository. In a released module, which tools/packaging/go/module.py writes, there is a file
// for each platform instead of this one.
var (
	embedded    string
	embeddedSum string
)
