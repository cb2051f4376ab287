//go:build !linux && !darwin

package transport

// LimitUnsent is part of Conn. This OS has no such option.
func (s *socket) LimitUnsent(int) {}
