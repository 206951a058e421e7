//go:build seafoam_bench

package seafoam

var seafoamBenchPublish = declare("seafoam_bench_publish")

// BenchPublish publishes broadcasts without a network, for the test of a flood. It exists only in builds
// with the tag seafoam_bench, and needs a library that was built with the feature bench.
func (c *Cluster) BenchPublish(count, payloadBytes int) error {
	return c.call(seafoamBenchPublish, uintptr(count), uintptr(payloadBytes))
}
