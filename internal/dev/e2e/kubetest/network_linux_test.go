package kubetest

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"regexp"
	"strings"
)

// address returns the loopback address of a pod or a Service.
func (n *namespace) address(name string) string {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.addresses[name] == "" {
		n.addresses[name] = newAddress()
	}
	return n.addresses[name]
}

// port returns the address of a pod's named port.
func (n *namespace) port(p *pod, name string) string {
	for _, port := range p.Spec.Containers[0].Ports {
		if port.Name == name {
			return fmt.Sprint(n.address(p.Metadata.Name), ":", port.ContainerPort)
		}
	}
	n.Errorf("pod %s has no port %q", p.Metadata.Name, name)
	return n.address(p.Metadata.Name) + ":1"
}

var hostAndPort = regexp.MustCompile(`\b([a-z][a-z0-9.-]*):(\d{4})\b`)

// resolve replaces the names of pods and Services in a text with their addresses, as DNS would.
func (n *namespace) resolve(text string) string {
	return hostAndPort.ReplaceAllStringFunc(text, func(found string) string {
		host, port, _ := strings.Cut(found, ":")
		name, subdomain, isPod := strings.Cut(strings.TrimSuffix(host, "."+n.name+".svc"), ".")
		if !isPod {
			return n.proxy(name, port)
		}
		if !strings.HasPrefix(name, strings.TrimSuffix(subdomain, "nodes")) {
			n.Errorf("DNS would not know %s", host)
		}
		return n.address(name) + ":" + port
	})
}

// proxy returns an address that leads each connection to a ready pod of a Service.
func (n *namespace) proxy(service, port string) string {
	address := n.address("Service/"+service) + ":" + port
	if _, started := n.proxies.LoadOrStore(address, true); started {
		return address
	}
	listener, err := net.Listen("tcp", address)
	if err != nil {
		n.report(err)
		return address
	}
	context.AfterFunc(n.Context(), func() { listener.Close() })
	n.running.Go(func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			n.running.Go(func() { n.forward(client.(*net.TCPConn), service, port) })
		}
	})
	return address
}

func (n *namespace) forward(client *net.TCPConn, service, port string) {
	defer client.Close()
	_ = client.SetLinger(0) // a client takes an orderly close without an answer for a rejection of its JWT
	ready := n.endpoints(service, port)
	if len(ready) == 0 {
		return
	}
	server, err := net.Dial("tcp", ready[rand.IntN(len(ready))])
	if err != nil {
		return
	}
	defer server.Close()
	n.running.Go(func() {
		_, _ = io.Copy(server, client) // the other direction fails too
		_ = server.(*net.TCPConn).CloseWrite()
	})
	if _, err := io.Copy(client, server); err == nil {
		_ = client.SetLinger(-1)
	}
}

// endpoints returns the addresses of the ready pods that a Service selects, if it has the port.
func (n *namespace) endpoints(name, port string) (ready []string) {
	var service struct {
		Spec struct {
			Selector map[string]string
			Ports    []struct{ Port, TargetPort int }
		}
	}
	var pods struct{ Items []pod }
	n.report(n.do(n.Context(), http.MethodGet, n.path("Service", name), nil, &service))
	var selector []string
	for label, value := range service.Spec.Selector {
		selector = append(selector, label+"="+value)
	}
	n.report(n.do(n.Context(), http.MethodGet, n.path("Pod", "")+"?labelSelector="+strings.Join(selector, ","), nil, &pods))
	for _, open := range service.Spec.Ports {
		for _, p := range pods.Items {
			if p.ready() && fmt.Sprint(open.Port) == port {
				ready = append(ready, fmt.Sprint(p.Status.PodIP, ":", open.TargetPort))
			}
		}
	}
	return ready
}
