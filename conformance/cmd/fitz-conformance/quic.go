package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/fitzwire/fitz/conformance/brokerproc"
	"github.com/fitzwire/fitz/conformance/engine"
	"github.com/fitzwire/fitz/conformance/kit"
	"github.com/fitzwire/fitz/conformance/proxy"
	"github.com/fitzwire/fitz/internal/testenv/devcert"
)

// overQUIC is the value of --over that runOverQUIC serves.
const overQUIC = "quic"

// runOverQUIC starts fitzd with two QUIC listeners, and runs the suite against bridges to them. The broker runs in real
// time, because the runner cannot see packets in flight, and so cannot tell when virtual time may advance.
func (r *runCommand) runOverQUIC(ctx context.Context, root string, stdout, stderr io.Writer) error {
	if r.Broker != "" || r.BrokerVirtual != "" || r.TokenBroker != "" || r.Follower {
		return &usageError{errors.New("--over quic starts its own broker, so it takes no --broker, --broker-virtual, --token-broker or --follower")}
	}
	tree, err := open(root)
	if err != nil {
		return err
	}
	folder, err := os.MkdirTemp("", "fitz-quic-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(folder) }()
	authority, err := devcert.New("fitz conformance")
	if err != nil {
		return err
	}
	b, err := r.startQUICBroker(ctx, tree, folder, authority)
	if err != nil {
		return err
	}
	defer b.Close()
	for listener, flag := range map[string]*string{"quic": &r.Broker, brokerproc.TokenTCP: &r.TokenBroker} {
		port, stop, err := proxy.BridgeToQUIC(b.Address(listener), &tls.Config{RootCAs: authority.Pool(), MinVersion: tls.VersionTLS13})
		if err != nil {
			return err
		}
		defer stop()
		*flag = "tcp://" + port
	}
	return r.run(ctx, root, stdout, stderr)
}

// startQUICBroker starts fitzd with an anonymous QUIC listener and one for JWTs.
func (r *runCommand) startQUICBroker(ctx context.Context, tree *kit.Tree, folder string, authority *devcert.Authority) (*brokerproc.Broker, error) {
	programs, err := filepath.Abs(cmp.Or(r.Programs, folder))
	if err != nil {
		return nil, err
	}
	fitzd, err := tree.Broker(ctx, programs, kit.BrokerPackage)
	if err != nil {
		return nil, err
	}
	pair, err := authority.Issue(devcert.Leaf{Name: "broker"})
	if err != nil {
		return nil, err
	}
	cert, key, err := pair.Write(folder)
	if err != nil {
		return nil, err
	}
	config := tree.Config()
	config.Broker.Secret = r.TokenSecret
	e, err := engine.New(config)
	if err != nil {
		return nil, err
	}
	file := filepath.Join(folder, "fitzd.yaml")
	settings := fmt.Sprintf("tls_cert: %q\ntls_key: %q\nquic: 127.0.0.1:0\nlisteners:\n  - {transport: quic, address: \"127.0.0.1:0\", auth: token}\n", cert, key)
	if err := os.WriteFile(file, []byte("auth: anonymous\n"+settings+e.TokenSettings()), 0o600); err != nil {
		return nil, err
	}
	return brokerproc.Start(ctx, brokerproc.Options{Command: []string{fitzd}, Args: []string{"--config", file}})
}
