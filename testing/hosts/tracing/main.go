// Passes each request on to the member "java", and prints the spans.
package main

import (
	"context"
	"fmt"
	"log"

	"go.opentelemetry.io/otel/propagation"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"

	"seafoam.internal/seafoam"
)

func finish(span trace.Span) {
	span.End()
	if recorded, ok := span.(sdk.ReadOnlySpan); ok {
		fmt.Println("span", span.SpanContext().TraceID(), span.SpanContext().SpanID(), recorded.Parent().SpanID())
	}
}

func main() {
	tracer, propagator := sdk.NewTracerProvider().Tracer("relay"), propagation.TraceContext{}
	cluster, err := seafoam.Start(context.Background())
	if err != nil {
		log.Fatal(err)
	}
	group, err := cluster.Group("shop")
	if err != nil {
		log.Fatal(err)
	}
	go func() {
		if group.Ready(context.Background(), 3) == nil {
			fmt.Println("ready")
		}
	}()
	// snippet relay
	relay := func(ctx context.Context, request *seafoam.Request) ([]byte, error) {
		ctx = propagator.Extract(ctx, propagation.MapCarrier(request.Headers))
		ctx, span := tracer.Start(ctx, "relay", trace.WithSpanKind(trace.SpanKindServer))
		defer finish(span)
		next := propagation.MapCarrier{}
		propagator.Inject(ctx, next)
		return group.WithHeaders(next).Request(ctx, "java", request.Bytes)
	}
	// end
	log.Fatal(group.Serve(context.Background(), seafoam.Handlers{AnyRequest: relay}))
}
