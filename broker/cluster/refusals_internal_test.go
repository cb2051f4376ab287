package cluster

import (
	"crypto/tls"
	"errors"
	"net"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/cluster/link"
	"github.com/fitzwire/fitz/broker/cluster/replica"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

func TestOnlyTheRefusalOfAMissingConfiguredNodeStays(t *testing.T) {
	var r refusals
	now := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	old := now.Add(-refusalMemory - time.Second)
	r.add(refusal{node: "missing", listed: true, at: old})
	r.add(refusal{node: "twin", listed: true, at: old})
	r.add(refusal{node: "stranger", at: old})
	r.add(refusal{node: "recent", at: now})
	r.expire(now, []replica.Report{{Name: "twin"}})
	var names []string
	for _, left := range r.all() {
		names = append(names, left.node)
	}
	if !slices.Equal(names, []string{"missing", "recent"}) {
		t.Error(names)
	}
}

func TestVerdictsAreLimited(t *testing.T) {
	var r refusals
	for process := range uint64(2 * bounds.ClusterPeersMax) {
		r.schedule(verdict{process: process, reason: "no"})
	}
	if len(r.pending) != bounds.ClusterPeersMax || r.verdictOn(2*bounds.ClusterPeersMax-1) == "" {
		t.Errorf("%+v", r.pending)
	}
}

func TestTLSFailuresAreRefusalsAndSilenceIsNone(t *testing.T) {
	for _, err := range []error{
		link.ErrSpeaksTLS, tls.RecordHeaderError{}, &tls.CertificateVerificationError{Err: errors.New("unknown authority")},
		&net.OpError{Op: "remote error", Err: errors.New("tls: bad certificate")},
	} {
		if !failedTLS(err) {
			t.Errorf("%v is no refusal", err)
		}
	}
	if failedTLS(&net.OpError{Op: "read", Err: os.ErrDeadlineExceeded}) {
		t.Error("a timeout is a refusal")
	}
}
