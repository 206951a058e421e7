// distribution.ini sets this path. Nobody can register one in .internal, which is for private use.
module seafoam.internal/seafoam

go 1.27

require github.com/ebitengine/purego v0.11.3
