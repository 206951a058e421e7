module seafoam-agent

go 1.27

require seafoam.internal/seafoam v0.0.0

require github.com/ebitengine/purego v0.11.3 // indirect

replace seafoam.internal/seafoam => ../../../go
