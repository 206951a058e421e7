module worker

go 1.27

require (
	github.com/golang/groupcache v0.0.0-20241129210726-2c02b8208cf8
	google.golang.org/grpc v1.86.0
	seafoam.internal/seafoam v0.0.0
)

require (
	github.com/ebitengine/purego v0.11.3 // indirect
	golang.org/x/net v0.65.0 // indirect
	golang.org/x/sys v0.51.0 // indirect
	golang.org/x/text v0.45.0 // indirect
	google.golang.org/genproto/googleapis/rpc v0.0.0-20260921155816-b14227669459 // indirect
	google.golang.org/protobuf v1.36.12 // indirect
)

replace seafoam.internal/seafoam => ../../../../go
