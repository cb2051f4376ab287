// Package kubetest runs the Helm chart against a real API server and controller manager, without a container engine.
// The tests stand in for the scheduler, the kubelet, DNS and Services: each pod is a process on a loopback address of
// its own, which only Linux offers. The tasks test:kubernetes and test:kubernetes:full run them.
//fitz:tier full

package kubetest
