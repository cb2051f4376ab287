package certs

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/reload"
	"github.com/fitzwire/fitz/generated/go/settings"
)

// fileMax limits the size of each PEM file, in bytes.
const fileMax = 1 << 20

// Options name a node and its files. Log, Remote and Set may be nil.
type Options struct {
	Node   string
	Files  config.ClusterTLS
	Clock  clock.Clock
	Log    *slog.Logger
	Remote reload.Remote
	Set    *reload.Set
}

// Source is a node's TLS configuration, which follows its files. It is safe for concurrent use.
type Source struct{ files *reload.Source[*tls.Config] }

// Open reads a node's files, and rejects a certificate that the other nodes would reject. A later change that fails
// the same checks is logged, and the previous content stays in use.
func Open(o Options) (*Source, error) {
	reloading := reload.Options{Clock: o.Clock, Every: settings.FileCheckMs * time.Millisecond, Log: o.Log, Kind: reload.KindCertificate}
	reloading.Remote, reloading.Set = o.Remote, o.Set
	files, err := reload.Open(reloading, o.parse, fileMax, o.Files.CAFile, o.Files.CertFile, o.Files.KeyFile)
	if err != nil {
		return nil, fmt.Errorf("TLS between nodes: %w", err)
	}
	return &Source{files}, nil
}

// Config returns the current configuration for both ends of a link. The caller clones it before changing it.
func (s *Source) Config() *tls.Config { return s.files.Get() }

func (o Options) parse(content [][]byte) (*tls.Config, error) {
	roots := x509.NewCertPool()
	withdrawn := string(content[0]) == reload.NoAnchors // no new link is then accepted
	if !roots.AppendCertsFromPEM(content[0]) && !withdrawn {
		return nil, fmt.Errorf("%s contains no PEM certificate", o.Files.CAFile)
	}
	pair, err := tls.X509KeyPair(content[1], content[2])
	if err != nil {
		return nil, fmt.Errorf("%s with %s: %w", o.Files.CertFile, o.Files.KeyFile, err)
	}
	if !slices.Contains(pair.Leaf.DNSNames, o.Node) { // a wildcard would let one node pose as the others
		return nil, fmt.Errorf("%s is issued for %q, not for node %s", o.Files.CertFile, pair.Leaf.DNSNames, o.Node)
	}
	intermediates := x509.NewCertPool()
	intermediates.AppendCertsFromPEM(content[1])
	for _, usage := range usages { // Verify accepts a certificate that has any one of several usages
		_, err := pair.Leaf.Verify(x509.VerifyOptions{
			Roots: roots, Intermediates: intermediates, CurrentTime: o.Clock.Wall(), KeyUsages: []x509.ExtKeyUsage{usage}})
		if err != nil && !withdrawn {
			return nil, fmt.Errorf("%s is not a valid server and client certificate of the CA in %s: %w", o.Files.CertFile, o.Files.CAFile, err)
		}
	}
	return &tls.Config{
		Certificates: []tls.Certificate{pair}, RootCAs: roots, ClientCAs: roots, ClientAuth: tls.RequireAndVerifyClientCert,
		MinVersion: tls.VersionTLS13, Time: o.Clock.Wall,
		SessionTicketsDisabled: true, // a resumed session would outlive the removal of its CA
	}, nil
}
