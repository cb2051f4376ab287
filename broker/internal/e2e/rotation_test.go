//go:build unix

package e2e_test

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/fitzwire/fitz/broker/internal/rawclient"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/testenv/devcert"
)

// renewals are the ways in which agents replace a certificate and its key. Each calls look at every state that the
// broker may find on the way.
var renewals = map[string]func(s *secured, pair devcert.Pair, look func()) error{
	"one rename after another": func(s *secured, pair devcert.Pair, look func()) (err error) {
		for name, content := range map[string][]byte{certPEM: pair.Cert, keyPEM: pair.Key} {
			s.write("new", content)
			err = errors.Join(err, os.Rename(s.path("new"), s.path(name)))
			look()
		}
		return err
	},
	"written in place": func(s *secured, pair devcert.Pair, look func()) error {
		for _, length := range []int{0, len(pair.Cert) / 2, len(pair.Cert)} {
			s.write(certPEM, pair.Cert[:length])
			look()
		}
		s.write(keyPEM, pair.Key)
		return nil
	},
	"a Kubernetes secret volume": func(s *secured, pair devcert.Pair, look func()) error {
		link := func(target, name string) error {
			return errors.Join(os.Symlink(target, s.path("new")), os.Rename(s.path("new"), s.path(name)))
		}
		version, err := os.MkdirTemp(s.dir, "..")
		_, _, written := pair.Write(version)
		if _, missing := os.Lstat(s.path("..data")); missing == nil {
			return errors.Join(err, written, link(version, "..data"))
		}
		return errors.Join(err, written, link(version, "..data"),
			link(filepath.Join("..data", certPEM), certPEM), link(filepath.Join("..data", keyPEM), keyPEM))
	},
}

func TestCertificatesRotateUnderLoad(t *testing.T) {
	for name, renew := range renewals {
		t.Run(name, func(t *testing.T) {
			// The broker's clock jumps from one look at the files to the next, which must not time anything out.
			s := secure(t, "", "limits: {connect_wait_ms: 1h, heartbeat_ms: 1h, command_deadline_kv_ms: 1h, "+
				"command_deadline_control_ms: 1h, preauth_per_address_max: 64}")
			ctx, stop := context.WithCancel(t.Context())
			var load sync.WaitGroup
			defer load.Wait()
			defer stop()
			rounds := make(chan error)
			for i, url := range append(s.urls(), s.urls()...) {
				load.Go(func() {
					for ctx.Err() == nil {
						select {
						case rounds <- connectAndPut(url, fmt.Sprint("kv://acme/load/", i)):
						case <-ctx.Done():
						}
					}
				})
			}
			look := func() {
				s.recheck()
				for range 6 { // more than had begun before
					if err := <-rounds; err != nil {
						t.Error(err)
					}
				}
			}
			open, _ := s.dial(rawclient.TCP, trusting())
			open.Connect()
			for n := range 2 {
				subject := fmt.Sprint("renewal ", n)
				if err := renew(s, issue(t, authority(), devcert.Leaf{Name: subject}), look); err != nil {
					t.Fatal(err)
				}
				for served := ""; served != subject; served = s.servedSubject() { // a look in progress may have missed it
					look()
					if t.Failed() || s.clock.Now() > lastLook {
						t.Fatalf("%q is served, want %q:\n%s", served, subject, s.log)
					}
				}
			}
			open.Negotiate() // the session from before still answers
			open.Sync(1)
		})
	}
}

// lastLook leaves room for a hundred looks at the files, and is before any timeout.
const lastLook = 1000e9

func connectAndPut(url, route string) error {
	c, err := fitz.Connect(context.Background(), url, fitz.WithTLSConfig(trusting()), fitz.WithLimits(fitz.Limits{ConnectTimeout: patience, RequestTimeout: patience}))
	if err != nil {
		return err
	}
	return errors.Join(c.KV().Put(context.Background(), route, "k", nil, nil), c.Close())
}

// servedSubject returns the name in the certificate that a new connection gets.
func (s *secured) servedSubject() string {
	nc := tls.Client(s.plain(rawclient.TCP), trusting())
	defer nc.Close()
	if err := nc.Handshake(); err != nil {
		s.tb.Fatal(err)
	}
	return nc.ConnectionState().PeerCertificates[0].Subject.CommonName
}
