package kubetest

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"time"
)

// startKubelet registers a machine, which serves the pods' logs, and runs every pod of the namespace on it.
func (n *namespace) startKubelet() {
	logs := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, n.log(strings.Split(r.URL.Path, "/")[3]).String()) // /containerLogs/NAMESPACE/POD/CONTAINER
	}))
	n.Cleanup(logs.Close)
	address := logs.Listener.Addr().(*net.TCPAddr)
	n.must(n.do(n.Context(), http.MethodPost, "/api/v1/nodes", object{"metadata": object{"name": n.name}, "status": object{
		"addresses":       []object{{"type": "InternalIP", "address": address.IP.String()}},
		"daemonEndpoints": object{"kubeletEndpoint": object{"Port": address.Port}},
	}}, nil))
	events, err := n.open(n.Context(), http.MethodGet, n.path("Pod", "")+"?watch=true&resourceVersion=0&timeoutSeconds=7200", nil)
	n.must(err)
	n.running.Go(func() {
		defer events.Close()
		deletions := map[string]func(){} // by UID
		for decoder := json.NewDecoder(events); ; {
			var event struct {
				Type   string
				Object json.RawMessage
			}
			p := &pod{}
			if err := cmp.Or(decoder.Decode(&event), json.Unmarshal(event.Object, p)); err != nil {
				n.report(fmt.Errorf("the watch of the pods has ended: %w: %s", err, event.Object))
				return
			}
			if deletions[p.Metadata.UID] == nil {
				deleted := make(chan struct{})
				deletions[p.Metadata.UID] = sync.OnceFunc(func() { close(deleted) })
				n.running.Go(func() { n.runPod(p, deleted) })
			}
			if event.Type == "DELETED" || p.Metadata.DeletionTimestamp != "" {
				deletions[p.Metadata.UID]()
			}
		}
	})
}

// report fails the test from another goroutine, unless the test is over or the object is gone.
func (n *namespace) report(err error) {
	if err != nil && n.Context().Err() == nil && !hasStatus(err, http.StatusNotFound) && !hasStatus(err, http.StatusConflict) {
		n.Error(err)
	}
}

// runPod runs a pod's container, and removes the pod once it is deleted.
func (n *namespace) runPod(p *pod, deleted <-chan struct{}) {
	path := n.path("Pod", p.Metadata.Name)
	binding := object{"metadata": object{"name": p.Metadata.Name, "uid": p.Metadata.UID}, "target": object{"name": n.name}}
	if err := n.do(n.Context(), http.MethodPost, path+"/binding", binding, nil); err != nil {
		n.report(err)
		return
	}
	phase := "Succeeded"
	if image, _ := n.broken.Load(p.Metadata.Name); image == p.Spec.Containers[0].Image {
		phase = "Pending"
	} else if err := n.runContainer(p, deleted); err != nil {
		phase = "Failed"
		if _, exited := errors.AsType[*exec.ExitError](err); !exited || p.Spec.RestartPolicy != "Never" {
			n.report(fmt.Errorf("pod %s: %w", p.Metadata.Name, err)) // no pod of these tests should need a restart
		}
	}
	n.setStatus(p, phase, false)
	select {
	case <-deleted:
		options := object{"gracePeriodSeconds": 0, "preconditions": object{"uid": p.Metadata.UID}}
		n.report(n.do(n.Context(), http.MethodDelete, path, options, nil))
	case <-n.Context().Done():
	}
}

func (n *namespace) setStatus(p *pod, phase string, ready bool) {
	ip := n.address(p.Metadata.Name)
	condition := object{"type": "Ready", "status": map[bool]string{true: "True", false: "False"}[ready],
		"lastTransitionTime": time.Now().UTC().Format(time.RFC3339)}
	status := object{"phase": phase, "podIP": ip, "podIPs": []object{{"ip": ip}}, "conditions": []object{condition}}
	n.report(n.do(n.Context(), http.MethodPatch, n.path("Pod", p.Metadata.Name)+"/status", object{"status": status}, nil))
}

// runContainer returns when the process has exited. A deleted pod gets SIGTERM, and must exit within its grace period.
func (n *namespace) runContainer(p *pod, deleted <-chan struct{}) error {
	box, err := n.newSandbox(p)
	if err != nil {
		return err
	}
	spec := p.Spec.Containers[0]
	c := box.command(append(spec.Command, spec.Args...), spec.Command == nil)
	c.Stdout, c.Stderr = n.log(p.Metadata.Name), n.log(p.Metadata.Name)
	if err := c.Start(); err != nil {
		return err
	}
	n.setStatus(p, "Running", false)
	ctx, exited := context.WithCancelCause(context.Background())
	go func() { exited(c.Wait()) }()
	var probing sync.WaitGroup
	probing.Go(func() { n.probe(ctx, p) })
	defer probing.Wait()
	select {
	case <-ctx.Done():
		if p.Spec.RestartPolicy != "Never" {
			return fmt.Errorf("it has exited unasked: %v", c.ProcessState)
		}
	case <-n.Context().Done():
	case <-deleted:
		_ = c.Process.Signal(syscall.SIGTERM) // it may have exited
		select {
		case <-ctx.Done():
		case <-n.Context().Done():
		case <-time.After(time.Duration(p.Spec.TerminationGracePeriodSeconds) * time.Second):
		}
	}
	_ = c.Process.Kill() // it may have exited
	<-ctx.Done()
	if c.ProcessState.Success() {
		return nil
	}
	return context.Cause(ctx)
}

var probeClient = &http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}

func (n *namespace) passes(p *pod, probe *probe) bool {
	if probe == nil {
		return true
	}
	response, err := probeClient.Get("http://" + n.port(p, probe.HTTPGet.Port) + probe.HTTPGet.Path)
	return err == nil && response.Body.Close() == nil && response.StatusCode == http.StatusOK
}

// probe keeps the pod's readiness current. It asks more often than the probes say, and tolerates failures for as long.
func (n *namespace) probe(ctx context.Context, p *pod) {
	c, poll := p.Spec.Containers[0], time.NewTicker(200*time.Millisecond)
	defer poll.Stop()
	var started, ready bool
	var lastPass time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case <-poll.C:
		}
		started = started || n.passes(p, c.StartupProbe) && n.passes(p, c.LivenessProbe)
		now := started && n.passes(p, c.ReadinessProbe)
		if now {
			lastPass = time.Now()
		} else if ready {
			now = time.Since(lastPass) < time.Duration(c.ReadinessProbe.PeriodSeconds*c.ReadinessProbe.FailureThreshold)*time.Second
		}
		if now != ready {
			ready = now
			n.setStatus(p, "Running", ready)
		}
	}
}
