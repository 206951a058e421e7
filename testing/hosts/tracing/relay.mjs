// Passes each request on to the member `go`, and prints the spans.

import { context, propagation, SpanKind, trace } from '@opentelemetry/api'
import { NodeTracerProvider } from '@opentelemetry/sdk-trace-node'
import { Cluster } from 'seafoam'

new NodeTracerProvider().register()
const tracer = trace.getTracer('relay')
const cluster = await Cluster.start()
const group = cluster.group('shop')

function finish(span) {
  span.end()
  const { traceId, spanId } = span.spanContext()
  console.log('span', traceId, spanId, span.parentSpanContext?.spanId)
}

// snippet relay
function request(_sender, bytes, { headers }) {
  const parent = propagation.extract(context.active(), headers)
  return tracer.startActiveSpan('relay', { kind: SpanKind.SERVER }, parent, (span) => {
    const next = {}
    propagation.inject(context.active(), next)
    return group.request('go', bytes, { headers: next }).finally(() => finish(span))
  })
}
// end

const serving = group.serve({ request })
await group.ready(3)
console.log('ready')
await serving
