module seafoam-holder

go 1.23

require seafoam.internal/seafoam v0.0.0

require github.com/ebitengine/purego v0.10.2 // indirect

replace seafoam.internal/seafoam => ../../../../go
