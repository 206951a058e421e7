package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"net"

	"github.com/golang/groupcache/consistenthash"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/mem"
)

// bytesCodec sends a []byte without a copy, and receives into a *[]byte.
type bytesCodec struct{}

func (bytesCodec) Name() string { return "bytes" }

func (bytesCodec) Marshal(value any) (mem.BufferSlice, error) {
	return mem.BufferSlice{mem.SliceBuffer(value.([]byte))}, nil
}

func (bytesCodec) Unmarshal(data mem.BufferSlice, value any) error {
	*value.(*[]byte) = data.Materialize()
	return nil
}

var streamMethod = grpc.StreamDesc{
	StreamName:    "stream",
	ServerStreams: true,
	Handler: func(_ any, stream grpc.ServerStream) error {
		var payload []byte
		check(stream.RecvMsg(&payload))
		return sendParts(payload, func(part []byte) error { return stream.SendMsg(part) })
	},
}

var requestMethod = grpc.MethodDesc{
	MethodName: "request",
	Handler: func(_ any, _ context.Context, decode func(any) error, _ grpc.UnaryServerInterceptor) (any, error) {
		var payload []byte
		err := decode(&payload)
		return payload, err
	},
}

func serveGrpc() {
	server := grpc.NewServer(grpc.ForceServerCodecV2(bytesCodec{}))
	server.RegisterService(&grpc.ServiceDesc{
		ServiceName: "bench",
		Methods:     []grpc.MethodDesc{requestMethod},
		Streams:     []grpc.StreamDesc{streamMethod},
	}, nil)
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	fmt.Println("ready", listener.Addr())
	check(server.Serve(listener))
}

func callGrpc(address string) {
	client := must(grpc.NewClient(address, grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithNoProxy(), grpc.WithDefaultCallOptions(grpc.ForceCodecV2(bytesCodec{}))))
	stream := func(payload []byte) iter.Seq2[[]byte, error] {
		return func(yield func([]byte, error) bool) {
			parts := must(client.NewStream(background, &streamMethod, "/bench/stream"))
			check(parts.SendMsg(payload))
			check(parts.CloseSend())
			for {
				var part []byte
				if err := parts.RecvMsg(&part); errors.Is(err, io.EOF) || !yield(part, err) {
					return
				}
			}
		}
	}
	call(stream, func(payload []byte) (response []byte, err error) {
		err = client.Invoke(background, "/bench/request", payload, &response)
		return response, err
	})
}

func lookUpInRing() {
	ring := consistenthash.New(50, nil) // the number of points that groupcache uses
	lookUp(func(members int) func(string) string {
		if ring.IsEmpty() {
			for number := range members {
				ring.Add(fmt.Sprint("node-", number))
			}
		}
		return ring.Get
	})
}
