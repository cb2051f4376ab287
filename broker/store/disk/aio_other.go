//go:build !linux

package disk

// aio begins nothing: only Linux has the calls.
type aio struct{}

func (*aio) syncData(uintptr) (begun bool, err error) { return false, nil }
func (*aio) close()                                   {}
