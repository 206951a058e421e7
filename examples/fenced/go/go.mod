// The example's own module: its client of the database is nothing that the package needs.
module seafoam-fenced

go 1.27

require (
	github.com/lib/pq v1.12.3
	seafoam.internal/seafoam v0.0.0
)

require github.com/ebitengine/purego v0.11.3 // indirect

replace seafoam.internal/seafoam => ../../../go
