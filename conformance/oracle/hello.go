package oracle

import "math"

// moreCapabilities is the field of a hello that has bits 32 to 63. It is sent only if one of them is set.
const moreCapabilities = "more_capabilities"

// upperHalf returns the part of a hello that has moreCapabilities: a SERVER_HELLO's lifecycle, or a CLIENT_HELLO itself.
func upperHalf(hello Value) Value {
	if lifecycle, ok := asValue(hello["lifecycle"]); ok {
		return lifecycle
	}
	return hello
}

// Capabilities returns all 64 capability bits of a decoded SERVER_HELLO or CLIENT_HELLO.
func Capabilities(hello Value) uint64 {
	low, _ := hello["capabilities"].(uint64)
	high, _ := upperHalf(hello)[moreCapabilities].(uint64)
	return high<<32 | low
}

// SetCapabilities writes 64 capability bits into a hello. A SERVER_HELLO needs its lifecycle for bits above 31.
func SetCapabilities(hello Value, bits uint64) {
	hello["capabilities"] = bits & math.MaxUint32
	delete(upperHalf(hello), moreCapabilities)
	if high := bits >> 32; high != 0 {
		upperHalf(hello)[moreCapabilities] = high
	}
}

// firstBit returns the capability that the lowest bit of a field stands for.
func (f *field) firstBit() int {
	if f.name == moreCapabilities {
		return 32
	}
	return 0
}
