module worker

go 1.27

require (
	github.com/nats-io/nats.go v1.56.0
	golang.org/x/sys v0.51.0
	seafoam.internal/seafoam v0.0.0
)

require (
	github.com/ebitengine/purego v0.11.3 // indirect
	github.com/klauspost/compress v1.21.1 // indirect
	github.com/nats-io/nkeys v0.4.16 // indirect
	github.com/nats-io/nuid v1.0.1 // indirect
	golang.org/x/crypto v0.62.0 // indirect
)

replace seafoam.internal/seafoam => ../../../../go
