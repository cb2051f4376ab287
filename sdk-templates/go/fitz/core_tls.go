package fitz

import (
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"time"
)

// tlsOptions say how connections to addresses with TLS are secured. The zero value trusts what the machine trusts.
// Files are read anew for every connection, so that a certificate can be replaced while a client runs.
type tlsOptions struct {
	base              *tls.Config // what the fields below leave open
	caFile            string
	serverName        string
	certFile, keyFile string
}

// oldestTLS is the oldest version that is spoken.
const oldestTLS = tls.VersionTLS12

// config makes the configuration of one connection, nil for an address without TLS.
func (t tlsOptions) config(a address, wall func() time.Time) (*tls.Config, error) {
	if !a.tls {
		if t != (tlsOptions{}) {
			return nil, errors.New("address: TLS options were given for an address without TLS")
		}
		return nil, nil
	}
	config := &tls.Config{}
	if t.base != nil {
		config = t.base.Clone()
	}
	if config.MinVersion == 0 {
		config.MinVersion = oldestTLS
	}
	if config.MinVersion < oldestTLS || config.MaxVersion != 0 && config.MaxVersion < oldestTLS {
		return nil, errors.New("TLS: versions before 1.2 are not supported")
	}
	if config.Time == nil {
		config.Time = wall
	}
	if t.serverName != "" {
		config.ServerName = t.serverName
	}
	if config.ServerName == "" {
		config.ServerName = a.host
	}
	if a.websocket {
		config.NextProtos = []string{"http/1.1"} // what a WebSocket begins with
	}
	if a.pin != "" {
		pinKey(config, a.pin)
	} else if t.caFile != "" {
		pem, err := readPEMFile(t.caFile)
		if err != nil {
			return nil, fmt.Errorf("TLS: %w", err)
		}
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("TLS: CA file %s: no PEM certificate", t.caFile)
		}
	}
	if t.certFile == "" {
		return config, nil
	}
	pair, err := t.keyPair()
	if err != nil {
		return nil, fmt.Errorf("TLS: certificate %s with key %s: %w", t.certFile, t.keyFile, err)
	}
	config.Certificates = []tls.Certificate{pair}
	return config, nil
}

// pinKey makes a configuration trust one public key, whatever certificate holds it. The handshake still proves that
// the broker has the private key, and VerifyConnection also runs when a TLS session is resumed (W-29).
func pinKey(config *tls.Config, pin string) {
	further := config.VerifyConnection
	config.InsecureSkipVerify = true
	config.VerifyConnection = func(state tls.ConnectionState) error {
		key := fmt.Sprintf("sha256:%x", sha256.Sum256(state.PeerCertificates[0].RawSubjectPublicKeyInfo))
		if key != pin {
			return fmt.Errorf("the broker's key is %s, but the address pins %s", key, pin)
		}
		if further != nil {
			return further(state)
		}
		return nil
	}
}

// keyPair reads the client's certificate and key.
func (t tlsOptions) keyPair() (tls.Certificate, error) {
	cert, err := readPEMFile(t.certFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := readPEMFile(t.keyFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(cert, key)
}
