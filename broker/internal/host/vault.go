package host

import (
	"context"
	"time"

	"github.com/fitzwire/fitz/broker/reload"
	"github.com/fitzwire/fitz/broker/vault"
)

// openVault opens the secret store with open, unless no setting refers to it or the setup has one.
func (h *Host) openVault(ctx context.Context, open func(context.Context, vault.Options) (*vault.Store, error)) (err error) {
	if c := h.Config; c.Vault != nil && h.Vault == nil {
		h.Vault, err = open(ctx, vault.Options{Config: *c.Vault, Limits: c.Limits, Clock: h.Clock, Log: h.Log})
	}
	return err
}

// Remote returns the secret store, or nil.
func (h *Host) Remote() reload.Remote {
	if h.Vault == nil {
		return nil
	}
	return h.Vault
}

// sampleVault brings the secret store's metrics up to date. Without a store they have no series.
func (h *Host) sampleVault() {
	for _, s := range h.Vault.Statuses() {
		h.metrics.vault.Failing.WithLabelValues(s.Source).Set(Flag(s.Failure != nil))
	}
}

// NoteCertificate sets the metrics of a listener's certificate, which comes from path.
func (h *Host) NoteCertificate(listener, path string, until time.Time) {
	h.metrics.tls.CertificateExpiryTimestampSeconds.WithLabelValues(listener).Set(float64(until.Unix()))
	if lifetime := h.Vault.Lifetime(path); lifetime > 0 {
		h.metrics.vault.CertificateLifetimeSeconds.WithLabelValues(listener).Set(lifetime.Seconds())
	}
}
