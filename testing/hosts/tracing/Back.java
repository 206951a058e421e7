import io.opentelemetry.api.trace.SpanKind;
import io.opentelemetry.api.trace.Tracer;
import io.opentelemetry.api.trace.propagation.W3CTraceContextPropagator;
import io.opentelemetry.context.Context;
import io.opentelemetry.context.propagation.TextMapGetter;
import io.opentelemetry.sdk.trace.ReadWriteSpan;
import io.opentelemetry.sdk.trace.ReadableSpan;
import io.opentelemetry.sdk.trace.SdkTracerProvider;
import io.opentelemetry.sdk.trace.SpanProcessor;
import java.util.Map;
import seafoam.Handlers;
import seafoam.RequestEvent;
import seafoam.Seafoam;

/** Responds to each request, and prints the spans. */
final class Back {
  private static final Tracer TRACER =
      SdkTracerProvider.builder().addSpanProcessor(new Printer()).build().get("back");

  private static final class Printer implements SpanProcessor {
    @Override
    public boolean isStartRequired() {
      return false;
    }

    @Override
    public void onStart(Context parent, ReadWriteSpan span) {}

    @Override
    public boolean isEndRequired() {
      return true;
    }

    @Override
    public void onEnd(ReadableSpan span) {
      var data = span.toSpanData();
      IO.println(
          String.join(" ", "span", data.getTraceId(), data.getSpanId(), data.getParentSpanId()));
    }
  }

  // snippet respond
  private static final class Getter implements TextMapGetter<Map<String, String>> {
    @Override
    public Iterable<String> keys(Map<String, String> headers) {
      return headers.keySet();
    }

    @Override
    public String get(Map<String, String> headers, String name) {
      return headers.get(name);
    }
  }

  private static Context parentOf(RequestEvent request) {
    var propagator = W3CTraceContextPropagator.getInstance();
    return propagator.extract(Context.current(), request.headers(), new Getter());
  }

  // end

  private static byte[] respond(RequestEvent request) {
    var builder = TRACER.spanBuilder("respond").setSpanKind(SpanKind.SERVER);
    builder.setParent(parentOf(request)).startSpan().end();
    return request.bytes();
  }

  void main() throws InterruptedException {
    try (var cluster = Seafoam.start();
        var group = cluster.group("shop")) {
      group.serve(new Handlers().onRequest(Back::respond));
    }
  }
}
