package broker

import (
	"context"
	"fmt"
	"time"

	"github.com/fitzwire/fitz/broker/reload"
	"github.com/fitzwire/fitz/broker/vault"
	"github.com/fitzwire/fitz/generated/go/adminapi"
)

// openVault opens the secret store with open, unless no setting refers to it or WithVault has given one.
func (h *host) openVault(ctx context.Context, open func(context.Context, vault.Options) (*vault.Store, error)) (err error) {
	if c := h.config; c.Vault != nil && h.vault == nil {
		h.vault, err = open(ctx, vault.Options{Config: *c.Vault, Limits: c.Limits, Clock: h.clock, Log: h.log})
	}
	return err
}

// remote returns the secret store, or nil.
func (h *host) remote() reload.Remote {
	if h.vault == nil {
		return nil
	}
	return h.vault
}

// sampleVault brings the secret store's metrics up to date. Without a store they have no series.
func (h *host) sampleVault() {
	for _, s := range h.vault.Statuses() {
		failing := 0.0
		if s.Failure != nil {
			failing = 1
		}
		h.observed.vault.Failing.WithLabelValues(s.Source).Set(failing)
	}
}

// noteCertificate sets the metrics of a listener's certificate, which comes from path.
func (h *host) noteCertificate(listener, path string, until time.Time) {
	h.observed.tls.CertificateExpiryTimestampSeconds.WithLabelValues(listener).Set(float64(until.Unix()))
	if lifetime := h.vault.Lifetime(path); lifetime > 0 {
		h.observed.vault.CertificateLifetimeSeconds.WithLabelValues(listener).Set(lifetime.Seconds())
	}
}

// vaultFindings returns the findings about sources that cannot be renewed. An expired certificate is critical.
func (h *host) vaultFindings() (critical, warnings []adminapi.Finding) {
	for _, s := range h.vault.Statuses() {
		if s.Failure == nil {
			continue
		}
		f := adminapi.Finding{Severity: adminapi.FindingSeverityWarning, Kind: adminapi.FindingKindState,
			Message: fmt.Sprintf("secret store: %s is not renewed: %v", s.Source, s.Failure)}
		if !s.Until.IsZero() {
			f.Message += "; the certificate in service is valid until " + s.Until.Format(time.RFC3339)
			if h.clock.Wall().After(s.Until) {
				f.Severity = adminapi.FindingSeverityCritical
				critical = append(critical, f)
				continue
			}
		}
		warnings = append(warnings, f)
	}
	return critical, warnings
}
